// A client of weir for browsers and servers. This is the module to import; README.md shows how.

export {connect} from "./client.js";
export {WeirError} from "./error.js";

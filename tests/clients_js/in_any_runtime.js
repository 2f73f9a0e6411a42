// What runtimes.py runs in Bun, Deno and workerd. Each function returns what it has seen, and the test judges that.

import {connect} from "./weir.js";

const numbersTo = (count) => Array.from({length: count}, (_, n) => n);

/** Subscribes to many topics, publishes to each, and then works on them in a group. */
export async function exercise(servers, name, count) {
  const weir = connect({servers, deadline: 60_000});
  const subscriptions = numbersTo(count).map((n) => weir.subscribe(`${name}/${n}`));
  await Promise.all(subscriptions.map((events) => events.subscribed()));
  const {state} = weir;
  await Promise.all(numbersTo(count).map((n) => weir.publish(`${name}/${n}`, n)));
  const heard = await Promise.all(subscriptions.map(async (events) => (await events.next()).value.data));
  const table = weir.table(`${name}/*`);
  await table.ready();
  const {events} = await weir.read(`${name}/*`);
  const claim = await weir.group(name).claim(`${name}/*`, {max: count});
  await claim.commit();
  await weir.close();
  return {state, heard, rows: table.size, read: events.length, claimed: claim.events.length};
}

/** The codes of calls to a server that never responds. */
export async function giveUp(weir) {
  const calls = [weir.publish("a", 1), weir.read("a"), weir.subscribe("a").next()];
  return (await Promise.allSettled(calls)).map(({reason}) => reason.code);
}

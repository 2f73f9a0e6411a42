// Removes one stored event, after a question.
import {ask} from "./draw.js";
import {pathOf} from "./publish.js";
import {inText, offsetOf} from "./text.js";

const kEffect =
  "Nobody can read it again, and this cannot be undone. Readers that have it are not told. " +
  "Its bytes stay on the disks until a purge.";

/**
 * False if the user has cancelled. Throws what the broker has refused.
 * @param {import("./weir.js").Weir} weir
 * @param {{topic: string, partition?: number, offset: number, position: number}} event
 */
export async function removeEvent(weir, event) {
  if (!(await ask(`Remove event ${offsetOf(event)} of ${inText(event.topic)}?`, kEffect, "Remove"))) return false;
  const path = `${pathOf(event.topic)}?partition=${event.partition ?? 0}`;
  // The row may be older than the topic that has its name now, in which this offset is another event.
  const page = `${path}&from=${event.offset}&order=desc&limit=1&consistency=linear&missing=empty`;
  const {text} = await weir.request("GET", page, {headers: {Accept: "application/json"}});
  const isStored = JSON.parse(text).events[0]?.position === event.position;
  if (isStored) await weir.request("DELETE", `${path}&offset=${event.offset}`);
  return true;
}

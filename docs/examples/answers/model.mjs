// Stands in for a model. Any async iterable of text will do, such as the stream of a model's API.
import {setTimeout} from "node:timers/promises";

export async function* generate(question) {
  const answer = `You asked: ${question} ${"That depends on many things. ".repeat(12)}I hope this helps.`;
  for (const word of answer.split(/(?= )/)) yield await setTimeout(60, word);
}

// The newest cursor that a client has seen. Its stale reads send it, so that they do not go back in time on a member
// that lags.

// `<epoch>.[<baseline>_]<position>`, and what only a stream needs.
const kCursor = /^(\w+)\.(?:s?\d+_)?(\d+)/;

export class NewestCursor {
  #epoch = "";
  #position = 0;

  /** Empty before the first one. */
  get text() {
    return this.#epoch && `${this.#epoch}.${this.#position}`;
  }

  /** @param {unknown} cursor */
  note(cursor) {
    const found = typeof cursor === "string" && kCursor.exec(cursor);
    if (!found) return;
    this.#position = Math.max(Number(found[2]), found[1] === this.#epoch ? this.#position : 0);
    this.#epoch = found[1];
  }
}

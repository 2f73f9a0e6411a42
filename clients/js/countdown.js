// A time limit that can stand still, as while the device is offline.

// How precisely the time of a standstill is measured.
const kStepMs = 250;

export class Countdown {
  #ms;
  #left;
  #isPaused;
  #onEnd;
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #timer;

  /** @param {number} ms @param {() => boolean} isPaused @param {() => void} onEnd */
  constructor(ms, isPaused, onEnd) {
    this.#ms = this.#left = ms;
    this.#isPaused = isPaused;
    this.#onEnd = onEnd;
    if (ms < Infinity) this.#step();
  }

  restart() {
    this.#left = this.#ms;
  }

  stop() {
    clearTimeout(this.#timer);
  }

  #step() {
    const began = performance.now();
    const wasPaused = this.#isPaused();
    this.#timer = setTimeout(() => {
      if (!wasPaused && !this.#isPaused()) this.#left -= performance.now() - began;
      if (this.#left > 0) this.#step();
      else this.#onEnd();
    }, wasPaused ? kStepMs : Math.min(Math.ceil(this.#left), kStepMs));
  }
}

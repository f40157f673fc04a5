import { afterAll, beforeAll } from "vitest"

/** Batches of calls end after a few ms of real time. This stops that clock for a file, so that a seed repeats its run. */
export const withoutRealTime = () => {
  beforeAll(() => void Object.assign(performance, { now: () => 0 }))
  afterAll(() => void Reflect.deleteProperty(performance, "now"))
}

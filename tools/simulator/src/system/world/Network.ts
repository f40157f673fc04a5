/** The links between machines: they delay, lose and duplicate packets, and can be cut in one direction. */
import type { Random } from "../../Random.ts"
import type { Host } from "./Host.ts"
import type { Timeline } from "./Timeline.ts"

/** How all links behave. */
export interface Weather {
  readonly delayMillisMax: number
  readonly loss: number
  readonly duplication: number
}

/** Links without a fault. */
export const fairWeather: Weather = { delayMillisMax: 2, loss: 0, duplication: 0 }

/** TCP sends a lost segment again after this time, which doubles up to the maximum. */
const retransmitMillis = { first: 200, max: 3200 }

/** The network of one world. */
export class Network {
  weather = fairWeather
  readonly #timeline: Timeline
  readonly #random: Random
  readonly #cuts = new Set<(from: Host, to: Host) => boolean>()

  constructor(timeline: Timeline, random: Random) {
    this.#timeline = timeline
    this.#random = random
  }

  /** Cuts the links that match, for so many ms. */
  cut(isCut: (from: Host, to: Host) => boolean, millis: number): void {
    this.#cuts.add(isCut)
    this.#timeline.after(millis, () => this.#cuts.delete(isCut))
  }

  /** Whether both machines are on, and no cut lies between them in either direction. */
  connects(one: Host, other: Host): boolean {
    const isCut = one !== other && [...this.#cuts].some((cuts) => cuts(one, other) || cuts(other, one))
    return one.isOn && other.isOn && !isCut
  }

  /** Carries a packet, as UDP does. */
  send(from: Host, to: Host, arrive: () => void): void {
    const copies = this.#random.chance(this.weather.duplication) ? 2 : 1
    for (let copy = 0; copy < copies; copy++) this.#travel(from, to, (hasArrived) => hasArrived && arrive())
  }

  /**
   * One direction of a TCP connection: all that is given to the function arrives once and in order, unless `from` loses
   * power.
   */
  pipe(from: Host, to: Host): (arrive: () => void) => void {
    const segments: Array<() => void> = []
    const { powerCuts } = from
    const transmit = (waitMillis: number): void => {
      if (from.powerCuts !== powerCuts) return
      const count = segments.length
      this.#travel(from, to, (hasArrived) => {
        if (!hasArrived)
          return this.#timeline.after(waitMillis, () => transmit(Math.min(retransmitMillis.max, 2 * waitMillis)))
        for (const arrive of segments.splice(0, count)) arrive()
        if (segments.length > 0) transmit(retransmitMillis.first)
      })
    }
    return (arrive) => {
      // What one task writes travels together.
      if (segments.push(arrive) === 1) this.#timeline.after(0, () => transmit(retransmitMillis.first))
    }
  }

  #travel(from: Host, to: Host, end: (hasArrived: boolean) => unknown): void {
    if (from === to) return this.#timeline.after(0.05, () => end(true))
    const isLost = this.#random.chance(this.weather.loss) || !from.isOn
    this.#timeline.after(this.#random.between(0.2, this.weather.delayMillisMax), () =>
      end(!isLost && to.isOn && ![...this.#cuts].some((isCut) => isCut(from, to)))
    )
  }
}

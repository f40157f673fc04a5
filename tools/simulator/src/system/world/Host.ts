/** A machine: an address, clocks of its own, and a disk. */
import { VirtualMachine } from "@coterie/election/-/src/deaths/core/VirtualMachine.ts"

import type { Random } from "../../Random.ts"
import { Disk } from "./Disk.ts"
import type { Timeline } from "./Timeline.ts"

/** How fast or slow a clock may run, by the guarantees. */
const driftMax = 0.025

/** The time of day at which every world begins. */
const dawnMillis = Date.UTC(2030, 0, 1)

/** A machine. It outlives its processes. */
export class Host {
  readonly name: string
  readonly address: string
  readonly disk = new Disk()
  /** Proves the deaths of its processes. Hosts that share one are containers on the same hardware. */
  machine = new VirtualMachine()
  zone: string | undefined
  /** Milliseconds on this machine in one true millisecond. */
  readonly clockRate: number
  /** How far the time of day is ahead, in ms. */
  wallAheadMillis = 0
  /** False while the machine is switched off or suspended, so that not even its kernel responds. */
  isOn = true
  /** How often it has lost power. */
  powerCuts = 0
  readonly #timeline: Timeline
  readonly #bootMillis: number
  #sleptMillis = 0
  #asleepAtMillis: number | undefined

  constructor(timeline: Timeline, random: Random, { address, name }: Pick<Host, "address" | "name">) {
    this.name = name
    this.address = address
    this.clockRate = 1 + driftMax * random.pick([-1, 1, 0, random.between(-1, 1)])
    this.#timeline = timeline
    this.#bootMillis = random.between(1e3, 1e8)
  }

  /** Milliseconds since the boot, including those in suspension. */
  uptimeMillis(): number {
    return this.#bootMillis + this.#timeline.now * this.clockRate
  }

  /** The monotonic clock, which stands still in suspension. */
  monotonicMillis(): number {
    return (this.#asleepAtMillis ?? this.uptimeMillis()) - this.#sleptMillis
  }

  /** The time of day. It does not drift, as under NTP. */
  wallMillis(): number {
    return Math.floor(dawnMillis + this.#timeline.now + this.wallAheadMillis)
  }

  /** Switches the machine off for so many ms. Kill its processes. */
  losePower(millis: number): void {
    this.isOn = false
    this.powerCuts++
    this.disk.losePower()
    this.machine.clear()
    // A process that started during a suspension would have a clock that stands still.
    this.#timeline.after(millis, () => (this.isOn = this.#asleepAtMillis === undefined))
  }

  /** Stops the monotonic clock and the kernel. Pause the machine's processes for as long. */
  suspend(millis: number): void {
    const asleepAtMillis = this.uptimeMillis()
    this.#asleepAtMillis = asleepAtMillis
    this.isOn = false
    this.#timeline.after(millis, () => {
      this.#sleptMillis += this.uptimeMillis() - asleepAtMillis
      this.#asleepAtMillis = undefined
      this.isOn = true
    })
  }
}

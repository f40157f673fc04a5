/** Turns a seed into settings and an order of steps. Equal seeds give equal plans. */
import { type Draw, drawFrom } from "../../harness/randomNumbers.ts"
import { type EngineName, fits, isSound, seedsPerRound, type Setting, settingsOf } from "./settings.ts"

/** The names that `--steps` takes. */
export const allSteps = ["check", "stop", "transfer", "restart", "interrupt", "rollout", "decommission"] as const

/** One thing that an operator does. */
export type Step = (typeof allSteps)[number]

/** One deployment, and what is done to it. */
export interface Plan {
  readonly engine: EngineName
  /** Also chooses the withheld permission, the signal and its moment. */
  readonly seed: number
  readonly settings: ReadonlyArray<Setting>
  readonly steps: ReadonlyArray<Step>
  /** Commands get a tenth of a core. Agents run at full speed. */
  readonly isThrottled?: boolean
}

const mostSettings = 3

const shuffled = <A>(items: ReadonlyArray<A>, draw: Draw): ReadonlyArray<A> =>
  items
    .map((item) => ({ item, lot: draw.next() }))
    .toSorted((a, b) => a.lot - b.lot)
    .map(({ item }) => item)

/** Sound settings are kept together. Beside one that Coterie refuses, they would hardly be tried. */
const spoils = (setting: Setting, held: ReadonlyArray<Setting>): boolean =>
  held.length > 0 && isSound(held) !== isSound([setting])

/** Deals all settings to the seeds of a round, like cards. If one fits nowhere, it deals again. */
const deal = (engine: EngineName, draw: Draw): ReadonlyArray<ReadonlyArray<Setting>> => {
  const hands = Array.from({ length: seedsPerRound[engine] }, (): Array<Setting> => [])
  for (const setting of shuffled(settingsOf(engine), draw)) {
    const hand = hands
      .toSorted((a, b) => Number(spoils(setting, a)) - Number(spoils(setting, b)) || a.length - b.length)
      .find((held) => held.length < mostSettings && fits(setting, held))
    if (hand === undefined) return deal(engine, draw)
    hand.push(setting)
  }
  return hands
}

/** Seed 0 is the stock deployment. Every other has the settings that it was dealt, and perhaps one more. */
export const planSeed = (engine: EngineName, seed: number): Plan => {
  if (seed === 0) return { engine, seed, settings: [], steps: allSteps }
  const draw = drawFrom(seed)
  const size = seedsPerRound[engine]
  const dealt = deal(engine, drawFrom(Math.ceil(seed / size)))[(seed - 1) % size] ?? []
  const more = shuffled(settingsOf(engine), draw).filter(
    (setting) => fits(setting, dealt) && (isSound([setting]) || !isSound(dealt))
  )
  return {
    engine,
    seed,
    settings: [...dealt, ...more.slice(0, draw.below(4) === 0 ? 0 : 1)].slice(0, mostSettings),
    // A step leaves traces, such as a rewritten file, so each comes first in some seeds.
    steps: ["check", ...shuffled(allSteps.slice(1, -2), draw), "rollout", "decommission"]
  }
}

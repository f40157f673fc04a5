/** Runs one scenario with the leased election and a note that its leaders write. */
import type { KeptNote } from "@coterie/election/-/src/note/core/noteVoter.ts"

import { timing } from "../election/run.ts"
import type { Scenario } from "../election/scenarios.ts"
import { calm } from "../faults.ts"
import { World } from "../World.ts"
import { NoteHistory } from "./NoteHistory.ts"
import { type LeftOutRule, NotingNode } from "./NotingNode.ts"

/** One run. */
export interface NoteRun {
  readonly scenario: Scenario
  readonly nodes: number
  readonly seed: number
  readonly without?: LeftOutRule
}

/** What one run showed. */
export interface NoteMeasure {
  readonly broken: string | undefined
  /** Changes that were confirmed. */
  readonly changes: number
}

/** Runs a scenario and says what became of the note. */
export const runNote = ({ nodes, scenario, seed, without }: NoteRun): NoteMeasure => {
  const history = new NoteHistory()
  const kept: Array<KeptNote> = []
  const { stopMillisMax } = scenario
  const world = new World({
    seed,
    members: "abcdefghijklmnopqrstuvwxyz".slice(0, nodes).split(""),
    link: calm,
    clockSkew: timing.guardMillis / timing.leaseMillis / 2,
    start: (context, now) => new NotingNode(context, now, { timing, stopMillisMax, history, kept, without })
  })
  scenario.inject(world)
  world.run(scenario.durationMillis)
  return { broken: history.broken, changes: history.changes }
}

import { readFileSync } from "node:fs"

import { assert } from "@effect/vitest"
import { Duration, Effect, Schedule } from "effect"

import type { ConsensusGroups } from "../../src/ConsensusGroups.ts"
import type { EngineReading, SilenceCause } from "../../src/EngineReading.ts"
import { resolve } from "../../src/engines/diagnosis/core/resolve.ts"
import type { ListedMember, NodeState, PeerPort } from "../../src/engines/raft/RaftSurvey.ts"
import { present } from "./present.ts"

/** The reading without the findings that others explain. */
export const resolved = (reading: EngineReading): EngineReading => ({
  ...reading,
  findings: resolve(reading.findings).findings
})

/** A reading in short: each copy that is not current, each silence and each finding, sorted. */
export const faultsIn = ({ findings, groups, members }: EngineReading): ReadonlyArray<string> =>
  [
    ...groups.flatMap(({ leader }) => (leader === undefined ? ["no leader"] : [])),
    ...groups.flatMap(({ copies }) =>
      copies.flatMap(({ member, state }) => (state === "current" ? [] : [`${member} ${state}`]))
    ),
    ...members.flatMap(({ name, silence }) => (silence ? [`${name} silent: ${silence.cause}`] : [])),
    ...resolve(findings).findings.map(({ code, level, members: about }) => `${code} ${level} ${about.join(",")}`.trim())
  ].toSorted()

/**
 * Inspects until the reading has just these faults, and returns it. A slow disk or a temporary directory is the test
 * machine's business.
 */
export const untilFaults = (
  groups: ConsensusGroups["Service"],
  expected: ReadonlyArray<string>,
  { readsData = false } = {}
) =>
  present(groups.inspect)({ timeout: Duration.seconds(2), readsData }).pipe(
    Effect.tap((reading) =>
      Effect.try({
        try: () =>
          assert.deepStrictEqual(
            faultsIn(reading).filter((fault) => !/slowDisk|temporaryData/.test(fault)),
            expected.toSorted()
          ),
        catch: (error) => `${String(error)} in ${JSON.stringify(reading)}`
      })
    ),
    Effect.retry({ schedule: Schedule.spaced("200 millis"), times: 25 }),
    Effect.orDie
  )

/** The lines of a file of recorded answers. */
export const recorded = (name: string): ReadonlyArray<string> =>
  readFileSync(new URL(`../testdata/inspect/${name}.txt`, import.meta.url), "utf8").split("\n")

/** What each node says in place of a healthy node's answer, at every look or at one of them; or why it is silent. */
export type Changes<State> = Readonly<Record<string, SilenceCause | ((state: State, look: "first" | "last") => State)>>

/**
 * The survey of a cluster whose members were asked twice, unless a change gives the same answer for both polls. The
 * first member is the local one.
 */
export const surveyOf = <State extends NodeState>(
  members: ReadonlyArray<ListedMember>,
  healthy: (member: ListedMember) => State,
  changes: Changes<State>,
  peerPorts?: ReadonlyMap<string, PeerPort>
) => {
  const nodes = members.map((member) => ({
    member,
    origin: present(member.origin),
    change: changes[member.name]
  }))
  return {
    local: present(nodes[0]).origin,
    answers: nodes.flatMap(({ change = (state: State) => state, member, origin }) => {
      if (typeof change === "string") return []
      const first = change(healthy(member), "first")
      const last = change(healthy(member), "last")
      return [first === last ? { origin, first } : { origin, first, last, millisBetween: 600 }]
    }),
    silences: new Map(
      nodes.flatMap(({ change, origin }) =>
        typeof change === "string" ? [[origin, { cause: change, detail: "" }]] : []
      )
    ),
    peerPorts,
    remembered: members
  }
}

/** The same answer at both polls stands for a member that was asked once. */
export const once = <State>(change: (state: State) => State) => {
  let answer: State | undefined
  return (state: State) => (answer ??= change(state))
}

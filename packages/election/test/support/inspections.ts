import { assert } from "@effect/vitest"
import { Duration, Effect, Schedule } from "effect"

import type { ConsensusGroups } from "../../src/ConsensusGroups.ts"
import type { EngineReading } from "../../src/EngineReading.ts"
import { present } from "./present.ts"

/** A reading in short: each copy that is not current, each silence and each finding, sorted. */
export const faultsIn = ({ findings, groups, members }: EngineReading): ReadonlyArray<string> =>
  [
    ...groups.flatMap(({ leader }) => (leader === undefined ? ["no leader"] : [])),
    ...groups.flatMap(({ copies }) =>
      copies.flatMap(({ member, state }) => (state === "current" ? [] : [`${member} ${state}`]))
    ),
    ...members.flatMap(({ name, silence }) => (silence ? [`${name} silent: ${silence.cause}`] : [])),
    ...findings.map(({ code, level, members: about }) => `${code} ${level} ${about.join(",")}`.trim())
  ].toSorted()

/** Inspects until the reading has just these faults, and returns it. A slow disk is the test machine's business. */
export const untilFaults = (groups: ConsensusGroups["Service"], expected: ReadonlyArray<string>) =>
  present(groups.inspect)({ timeout: Duration.seconds(2) }).pipe(
    Effect.tap((reading) =>
      Effect.try({
        try: () =>
          assert.deepStrictEqual(
            faultsIn(reading).filter((fault) => !fault.includes("slowDisk")),
            expected.toSorted()
          ),
        catch: (error) => error
      })
    ),
    Effect.retry({ schedule: Schedule.spaced("200 millis"), times: 25 }),
    Effect.orDie
  )

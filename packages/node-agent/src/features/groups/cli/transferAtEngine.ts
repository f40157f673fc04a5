/** `coterie leader --engine ADDRESS` works at the engine directly, without an agent. */
import type { EngineReading } from "@coterie/election"
import { driverIdOf, fewOf, groupName } from "@coterie/election/rules"
import { Effect, References } from "effect"

import { CliFailure, exitCode } from "../../../cli/exit.ts"
import { note, printReport } from "../../../cli/print/output.ts"
import { printable } from "../../../cli/print/table.ts"
import type { EngineFlags } from "../../../direct/contact/flags.ts"
import { openEngine } from "../../../direct/survey/openEngine.ts"
import { preferredTo } from "../../../engines/core/leadership.ts"
import { memberCalled, whyNoHandover } from "../../../engines/core/mayLead.ts"
import type { Feature } from "../../../Feature.ts"
import { describeLeader } from "../../../runtime/election/describeLeadership.ts"
import { LeaderReport } from "../../../runtime/election/responses.ts"
import { reportTransfer } from "./transferGroup.ts"

const refused = (detail: string) => new CliFailure({ code: exitCode.refused, detail })

/** Prints who leads the group. Fails with exit code 3 if no member does. */
export const showLeaderAtEngine = Effect.fnUntraced(
  function* (features: ReadonlyArray<Feature>, flags: EngineFlags, given: string | undefined) {
    const { contact, reading } = yield* openEngine(features, flags)
    const group = yield* findGroup(reading, given)
    const { leader } = group
    const self = memberCalled(reading, contact.address)
    const report = {
      schema: "leader/v1",
      group: given ?? driverIdOf(group),
      self,
      leader,
      isLeader: leader === self
    } as const
    yield* printReport(LeaderReport, report, () => describeLeader({ ...report, isLeader: false }))
    if (leader === undefined)
      return yield* new CliFailure({
        code: exitCode.unreachable,
        detail: `${groupName(group)} has no leader; coterie check says why`
      })
  },
  Effect.scoped,
  Effect.provideService(References.MinimumLogLevel, "None")
)

/** Hands the group over without agents, and prints who leads it afterwards. */
export const transferAtEngine = Effect.fnUntraced(
  function* (
    features: ReadonlyArray<Feature>,
    flags: EngineFlags,
    wanted: { readonly group: string | undefined; readonly to: string; readonly acceptsUnchecked: boolean }
  ) {
    const { contact, handOver, obstacle, reading } = yield* openEngine(features, flags)
    if (handOver === undefined) return yield* refused(`${contact.kind.title} cannot hand leadership over`)
    const group = yield* findGroup(reading, wanted.group)
    const to = memberCalled(reading, wanted.to)
    const names = reading.members.map(({ name }) => name)
    if (!names.includes(to)) return yield* refused(`the engine has no node ${to}; nodes: ${fewOf(names)}`)
    if (group.leader === undefined) return yield* refused(`${groupName(group)} has no leader; coterie check says why`)
    if (group.leader === to) return yield* refused(`${to} already leads ${groupName(group)}`)
    const { acceptsUnchecked } = wanted
    const { choosesSuccessor } = handOver
    const reason =
      whyNoHandover({ reading, group, to, choosesSuccessor, acceptsUnchecked })?.detail ?? (yield* obstacle)
    if (reason !== undefined) return yield* refused(reason)
    const better = preferredTo(group, to)
    if (better.length > 0)
      return yield* refused(`the engine would promote ${fewOf(better)}, not ${to}, because of its priority`)
    const move = {
      reading,
      group,
      to,
      acceptsUnchecked,
      warn: (sentence: string) => note(printable(`coterie: ${sentence}`))
    }
    const leader = yield* Effect.mapError(
      Effect.andThen(handOver.check?.(move) ?? Effect.void, handOver.run(move)),
      ({ detail, kind }) => new CliFailure({ code: kind === "unknown" ? exitCode.underWay : exitCode.refused, detail })
    )
    const other = leader === group.leader ? "unchanged" : "movedElsewhere"
    const outcome = leader === to ? "moved" : other
    yield* reportTransfer({
      schema: "group-transfer/v1",
      node: contact.address,
      group: wanted.group ?? driverIdOf(group),
      to,
      outcome,
      leader
    })
  },
  Effect.scoped,
  // The outcome says what the drivers would log.
  Effect.provideService(References.MinimumLogLevel, "None")
)

/** An engine's only group needs no name. */
const findGroup = (reading: EngineReading, given: string | undefined) => {
  const groups = reading.groups.filter(({ rule }) => rule !== "vote")
  const only = groups.length === 1 ? groups[0] : undefined
  const found = given === undefined ? only : groupCalled({ ...reading, groups }, given)
  if (found !== undefined) return Effect.succeed(found)
  const known = fewOf(groups.map((group) => (group.rule === "promotion" ? group.name : driverIdOf(group))))
  const problem = given === undefined ? "GROUP is missing" : `the engine has no group ${given}`
  return Effect.fail(new CliFailure({ code: exitCode.usage, detail: `${problem}; groups: ${known}` }))
}

/** A shard may also be named by one of its servers or slots. */
const groupCalled = (reading: EngineReading, given: string) => {
  const { groups } = reading
  const server = memberCalled(reading, given)
  return (
    groups.find((group) => driverIdOf(group) === given) ??
    groups.find(({ name }) => name === given) ??
    groups.find(
      ({ copies, name, rule }) =>
        rule === "promotion" && (copies.some(({ member }) => member === server) || hasSlot(name, given))
    )
  )
}

const hasSlot = (ranges: string, slot: string): boolean =>
  /^\d+$/.test(slot) &&
  [...ranges.matchAll(/(\d+)-(\d+)/g)].some(
    ([, first, last]) => Number(first) <= Number(slot) && Number(slot) <= Number(last)
  )

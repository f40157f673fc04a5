/** The engine of `--engine`, for commands that read it again and again and move its leaders. */
import type { ConsensusError, EngineReading } from "@coterie/election"
import { driverIdOf, groupName } from "@coterie/election/rules"
import { monotonicMillis } from "@coterie/membership"
import { Cache, Duration, Effect, Scope } from "effect"

import { despiteSignals } from "../../cli/despiteSignals.ts"
import { CliFailure, exitCode } from "../../cli/exit.ts"
import { Timeout } from "../../cli/options.ts"
import { note } from "../../cli/print/output.ts"
import { printable } from "../../cli/print/table.ts"
import { whyNoHandover } from "../../engines/core/mayLead.ts"
import { usualInspectTimeout } from "../../engines/EngineSession.ts"
import { type HandOver, HandOverFailed } from "../../engines/HandOver.ts"
import type { Feature } from "../../Feature.ts"
import { atAnyMember } from "../contact/atAnyMember.ts"
import { type Contact, explainProblem } from "../contact/Contact.ts"
import { urlOf } from "../contact/core/target.ts"
import type { EngineFlags } from "../contact/flags.ts"
import { openNode } from "../contact/openNode.ts"
import { readEndpoints } from "../contact/readEndpoints.ts"
import { checkEngine } from "./checkEngine.ts"
import { judgePolls } from "./judgePolls.ts"
import type { StrayAddress } from "./Recording.ts"
import { takePolls } from "./takePolls.ts"

/**
 * Finds the engine as `check` does, and takes the same reading. The session stays open until the scope closes, and
 * remembers the members.
 */
export const openEngine = Effect.fnUntraced(function* (features: ReadonlyArray<Feature>, flags: EngineFlags) {
  if (flags.addresses.length === 0 && !flags.noAgent)
    return yield* new CliFailure({
      code: exitCode.usage,
      detail: "-c and the flags for the engine's credentials require --engine ADDRESS or --no-agent"
    })
  const { endpoints } = yield* readEndpoints(features, flags)
  const { contact, judgement, recording, session } = yield* atAnyMember(endpoints, (found) =>
    Effect.map(checkEngine(found, {}, endpoints), (result) => ({ ...result, contact: found }))
  )
  for (const remark of contact.remarks) yield* note(printable(`coterie: ${remark}`))
  const source = { kind: contact.kind, url: contact.url, hasSystemLogin: recording.hasSystemLogin }
  const timeoutMillis = Duration.toMillis(yield* Timeout)
  const thorough = Effect.gen(function* () {
    const deadlineMillis = (yield* monotonicMillis) + timeoutMillis
    return judgePolls(yield* takePolls({ ...contact, deadlineMillis }, session, source), source).reading
  }).pipe(Effect.scoped)
  const inspect = session.inspect?.({ timeout: session.inspectTimeout ?? usualInspectTimeout })
  const handOver = session.handOver ?? (session.groups && (yield* handOverAtLeader(contact)))
  return {
    contact,
    reading: withUnanswered(judgement.reading, recording.unanswered),
    /** Another reading like the first. */
    thorough,
    /** A reading without data and certificates. */
    fresh: inspect === undefined ? thorough : Effect.mapError(inspect, (problem) => explainProblem(contact, problem)),
    showsAgents:
      session.showsAgents?.(
        judgement.reading.members.flatMap(({ address, silence }) => (silence ? [] : (address ?? [])))
      ) ?? Effect.succeed(false),
    obstacle: session.restartObstacle ?? Effect.undefined,
    handOver: handOver && checked(handOver.choosesSuccessor === true ? toItsEnd(handOver) : handOver)
  }
})

/**
 * The engine may have forgotten a member that is down. Stopping another could then cost the quorum, and a restart would
 * pass it over.
 */
const withUnanswered = (reading: EngineReading, unanswered: ReadonlyArray<StrayAddress> = []): EngineReading => ({
  ...reading,
  unchecked: [
    ...unanswered
      .filter(({ isOfOtherCluster }) => isOfOtherCluster !== true)
      .map(({ address }) => ({
        what: `whether ${address}, which cannot be read and belongs to no known member, is a member that is down`,
        needs: "a running server there, or --engine without that address",
        blocks: { stop: reading.members.map(({ name }) => name) }
      })),
    ...reading.unchecked
  ]
})

/** Applies the executor's check. Without agents, there are no turns, no fence and no history. */
const checked = (handOver: HandOver): HandOver => ({
  ...handOver,
  run: (move) => {
    const objection = whyNoHandover({ ...move, choosesSuccessor: handOver.choosesSuccessor })
    return objection === undefined
      ? handOver.run(move)
      : Effect.fail(new HandOverFailed({ kind: "notNow", detail: objection.detail }))
  }
})

const toItsEnd = (handOver: HandOver): HandOver => ({
  ...handOver,
  run: (move) =>
    despiteSignals(
      groupName(move.group),
      handOver.run(move),
      (leader) => `${leader} now leads ${groupName(move.group)}`
    )
})

/** The member's URL. It has TLS if the given address has, so the credentials never travel in plain text. */
export const urlOfMember = (
  { isSecure, kind }: Contact,
  { members }: EngineReading,
  name?: string
): string | undefined => {
  const address = members.find((member) => member.name === name)?.address
  return address === undefined
    ? undefined
    : urlOf(kind, isSecure || address.startsWith("https://"), address.replace(/^\w+:\/\/|\/$/g, ""))
}

const refused = (detail: string) => new HandOverFailed({ kind: "refused", detail })

const unknownAddress = (member: string): string =>
  `the address of ${member} is not known, and a handover needs it; give every member's address with --engine`

const lasting = new Set(["UnknownGroup", "Unauthorized", "Unsupported"])

const failureOf = ({ message, reason }: ConsensusError) =>
  new HandOverFailed({
    kind: lasting.has(reason._tag) ? "refused" : reason._tag === "TimedOut" ? "unknown" : "notNow",
    detail: message
  })

/** A driver hands over only what its own node leads. */
const handOverAtLeader = Effect.fnUntraced(function* (contact: Contact) {
  const scope = yield* Effect.scope
  const sessions = yield* Cache.make({
    capacity: 1000,
    lookup: (url: string) => Scope.provide(openNode(contact, url), scope)
  })
  const handOver: HandOver = {
    // A restart hands the group back from its successor.
    check: ({ group, reading, to }) => {
      const hidden = [group.leader, to].find((name) => urlOfMember(contact, reading, name) === undefined)
      return hidden === undefined ? Effect.succeed([]) : Effect.fail(refused(unknownAddress(hidden)))
    },
    run: Effect.fnUntraced(function* ({ group, reading, to }) {
      const url = urlOfMember(contact, reading, group.leader) ?? contact.url
      const { groups } = yield* Effect.mapError(Cache.get(sessions, url), ({ detail }) => refused(detail))
      if (groups === undefined) return yield* refused(`${url} has no groups`)
      const outcome = yield* Effect.mapError(groups.transferLeadership(driverIdOf(group), to), failureOf)
      return outcome._tag === "Unknown"
        ? yield* new HandOverFailed({
            kind: "unknown",
            detail: `${groupName(group)} has no known leader yet`
          })
        : outcome.leader
    })
  }
  return handOver
})

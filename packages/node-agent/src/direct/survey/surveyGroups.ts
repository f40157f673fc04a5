/** Asks every node of an engine with groups what it sees, as the agents beside them would. It only reads. */
import type { ConsensusError, ConsensusGroups, GroupStatus } from "@coterie/election"
import { isDowngrade } from "@coterie/election/internal/core/isDowngrade"
import { Duration, Effect, Result } from "effect"

import { exitCode } from "../../cli/exit.ts"
import {
  type EngineNodes,
  type EngineProblem,
  engineProblemOf,
  type EngineSession
} from "../../engines/EngineSession.ts"
import { observeGroup } from "../../engines/groups/Observation.ts"
import { type Contact, explainProblem, inTime } from "../contact/Contact.ts"
import { openNode } from "../contact/openNode.ts"
import type { NodeSurvey } from "./NodeSurvey.ts"

type Driver = ConsensusGroups["Service"]

const asked = <A>(contact: Contact, request: Effect.Effect<A, ConsensusError>) =>
  inTime(contact, Effect.mapError(request, engineProblemOf))

/** The nodes of the first group. */
const nodesOfGroups = Effect.fnUntraced(function* (contact: Contact, driver: Driver) {
  const [group] = yield* asked(contact, driver.list)
  if (group === undefined) return { nodes: [] }
  const { self } = yield* asked(contact, driver.status(group))
  const urls = yield* asked(contact, driver.clientUrls?.(group) ?? Effect.succeed(new Map<string, string>()))
  return { self, nodes: [...urls].map(([name, url]) => ({ name, url })) }
})

/** Every node whose address is known. Fails with one sentence if the named node refuses, or cannot be read. */
export const surveyNodes = Effect.fnUntraced(function* (contact: Contact, session: EngineSession, driver: Driver) {
  const find: Effect.Effect<EngineNodes, EngineProblem> =
    session.nodes === undefined ? nodesOfGroups(contact, driver) : inTime(contact, session.nodes)
  const found = yield* Effect.mapError(find, (problem) => explainProblem(contact, problem))
  const urls = new Map(found.nodes.map(({ name, url }) => [name, url]))
  if (found.self !== undefined && !urls.has(found.self)) urls.set(found.self, contact.url)
  const self = found.self ?? contact.name
  const readHere = yield* Effect.cached(Effect.orElseSucceed(asked(contact, driver.list), () => []))
  const nodes = yield* Effect.forEach(
    [...urls].toSorted(([a], [b]) => (a < b ? -1 : 1)),
    Effect.fnUntraced(function* ([name, url]) {
      // The named node answers at the address that the operator gave, whatever it advertises.
      if (name === self || url === contact.url) return yield* surveyNode(contact, driver, { name, url })
      if (isDowngrade(contact.url, url))
        return unread(
          { name, url },
          { kind: "Unavailable", detail: "it offers no TLS, so the credentials were not sent to it" }
        )
      return yield* surveyNode(contact, (yield* openNode(contact, url)).groups ?? driver, { name, url }, readHere)
    }),
    { concurrency: 16 }
  )
  const { problem } = nodes.find(({ name }) => name === self) ?? nodes[0] ?? {}
  const failure =
    problem && nodes.every(({ groups }) => groups.length === 0) ? explainProblem(contact, problem) : undefined
  // Nodes that answer and show no group may be waiting for a quorum. That is a finding, not a failure of the command.
  if (failure !== undefined && failure.code !== exitCode.unreachable) return yield* failure
  return { nodes, notes: found.notes ?? [] }
})

type Named = Pick<NodeSurvey, "name" | "url">

const unread = (node: Named, problem: EngineProblem): NodeSurvey => ({
  ...node,
  groups: [],
  problem,
  probes: [],
  links: []
})

/** Each group costs a request at each node. Further groups are read once, so their other replicas show no position. */
const groupsReadEverywhere = 50

const surveyNode = Effect.fnUntraced(function* (
  contact: Contact,
  driver: Driver,
  node: Named,
  readElsewhere: Effect.Effect<ReadonlyArray<string>> = Effect.succeed([])
) {
  const names = yield* Effect.result(asked(contact, driver.list))
  if (Result.isFailure(names)) return unread(node, names.failure)
  const skipped = new Set(names.success.length > groupsReadEverywhere ? yield* readElsewhere : [])
  const readings = yield* Effect.forEach(
    names.success.filter((group, index) => index < groupsReadEverywhere || !skipped.has(group)),
    (group) => Effect.result(asked(contact, driver.status(group))),
    { concurrency: 32 }
  )
  const statuses = readings.filter(Result.isSuccess).map(({ success }) => success)
  const groups = statuses.map((status) => observeGroup(status, undefined))
  const problem = readings.find(Result.isFailure)?.failure
  const [widest] = statuses.toSorted((a, b) => b.voters.length - a.voters.length)
  if (widest === undefined) return { ...node, groups, problem, probes: [], links: [] } satisfies NodeSurvey
  if (widest.self !== node.name)
    return unread(node, { kind: "Unavailable", detail: `from here, that is the address of ${widest.self}` })
  return { ...node, groups, problem, ...(yield* measure(contact, driver, widest)) } satisfies NodeSurvey
})

const probeCount = 5

const measure = Effect.fnUntraced(function* (contact: Contact, driver: Driver, { group, self }: GroupStatus) {
  // Those that came back in time count.
  const probes: Array<number> = []
  const probe = Effect.map(driver.probe(group, self), (time) => probes.push(Duration.toMillis(time)))
  yield* Effect.ignore(asked(contact, Effect.replicateEffect(probe, probeCount)))
  const rows = yield* asked(contact, driver.rttRows?.(group) ?? Effect.undefined).pipe(
    Effect.orElseSucceed(() => undefined)
  )
  return {
    probes,
    links: [...(rows ?? [])].flatMap(([from, row]) =>
      Array.from(row, ([to, time]) => ({ from, to, millis: Duration.toMillis(time) }))
    )
  }
})

/** Asks every node of rqlite, etcd or NATS what it sees, as the agents beside them would. It only reads. */
import type { ConsensusError, ConsensusGroups, GroupStatus } from "@coterie/election"
import { isDowngrade } from "@coterie/election/core/isDowngrade"
import { Duration, Effect, Result } from "effect"

import { CliFailure, exitCode } from "../../../cli/exit.ts"
import type { EngineProblem } from "../../../runtime/engines/EngineSession.ts"
import { kindNames, usualPorts } from "../core/target.ts"
import { type Contact, loginRefused } from "./Contact.ts"
import { openDriver } from "./openDriver.ts"

type Driver = ConsensusGroups["Service"]

/** One node of the engine. */
export interface NodeSurvey {
  readonly name: string
  /** The address that it advertises to clients. */
  readonly url: string
  /** Its groups; empty if it could not be read. */
  readonly groups: ReadonlyArray<GroupStatus>
  /** Why some or all of its groups could not be read. */
  readonly problem: EngineProblem | undefined
  /** Round trips from this machine, in ms. */
  readonly probes: ReadonlyArray<number>
  /** Round trips that the engine measured itself. */
  readonly rows: ReadonlyArray<readonly [string, ReadonlyMap<string, number>]>
}

/** Gives a request its deadline. */
const asked = <A>({ patience }: Contact, request: Effect.Effect<A, ConsensusError>) =>
  request.pipe(
    Effect.mapError(({ reason }): EngineProblem => ({ kind: reason._tag, detail: reason.message })),
    Effect.timeoutOrElse({
      duration: patience,
      orElse: () =>
        Effect.fail<EngineProblem>({
          kind: "TimedOut",
          detail: `no answer within ${Duration.format(patience)}`
        })
    })
  )

/** Opens the driver of the named node, and asks it where the others are. Fails with one sentence if that node cannot be read. */
export const findNodes = Effect.fnUntraced(function* (contact: Contact) {
  const driver = yield* openDriver(contact, contact.url)
  const refuse = Effect.mapError((problem: EngineProblem) => explainProblem(contact, problem))
  // NATS has no one group of all servers, and lists its servers without a quorum too.
  const status = contact.kind === "nats" ? undefined : yield* refuse(asked(contact, driver.status("default")))
  const advertised = yield* refuse(
    asked(contact, driver.clientUrls?.("default") ?? Effect.succeed(new Map<string, string>()))
  )
  return { driver, status, urls: new Map([...advertised].toSorted(([a], [b]) => (a < b ? -1 : 1))) }
})

/** One sentence about a node that does not tell its state. */
const explainProblem = (contact: Contact, { detail, kind }: EngineProblem): CliFailure => {
  if (kind === "Unauthorized") return loginRefused(contact)
  const engine = `${kindNames[contact.kind]} at ${contact.address}`
  if (isWithoutJetStream({ detail, kind }))
    return new CliFailure({
      code: exitCode.refused,
      detail: `this account has no JetStream on ${engine}; log in as a user of the account that has the streams`
    })
  if (/certificate/i.test(detail))
    return new CliFailure({
      code: exitCode.refused,
      detail: `TLS to ${engine} failed (${detail}); check --tls-ca, --tls-cert and --tls-key`
    })
  return kind === "ProtocolViolation"
    ? new CliFailure({
        code: exitCode.refused,
        detail: `${engine} does not serve clients at that port; ${usualPorts}`
      })
    : new CliFailure({
        code: exitCode.unreachable,
        detail: `${engine} cannot be read (${detail}); try another node`
      })
}

/** Every node whose address is known. Fails with one sentence if the named node refuses, or shows no group and no other node does. */
export const surveyNodes = Effect.fnUntraced(function* (contact: Contact) {
  const { driver, status, urls } = yield* findNodes(contact)
  const nodes = new Map(status === undefined ? urls : [[status.self, contact.url], ...urls])
  const self = status?.self ?? contact.name
  const surveys = yield* Effect.forEach(
    nodes,
    Effect.fnUntraced(function* ([name, url]) {
      // The named node answers at the address that the operator gave, whatever it advertises.
      if (name === self || url === contact.url) return yield* surveyNode(contact, driver, { name, url })
      if (isDowngrade(contact.url, url))
        return unread(
          { name, url },
          { kind: "Unavailable", detail: "it offers no TLS, so it was not sent the login" }
        )
      return yield* surveyNode(contact, yield* openDriver(contact, url), { name, url })
    }),
    { concurrency: 16 }
  )
  const { problem } = surveys.find(({ name }) => name === self) ?? surveys[0] ?? {}
  const isBlind = surveys.every(({ groups }) => groups.length === 0)
  if (problem !== undefined && isBlind && !isWaitingForQuorum(contact, problem))
    return yield* explainProblem(contact, problem)
  return surveys
})

/** Without a quorum, the servers of NATS answer and JetStream does not. */
const isWaitingForQuorum = ({ kind }: Contact, problem: EngineProblem): boolean =>
  kind === "nats" && ["TimedOut", "Unavailable"].includes(problem.kind) && !isWithoutJetStream(problem)

const isWithoutJetStream = ({ detail }: EngineProblem): boolean => /not enabled/i.test(detail)

type Named = Pick<NodeSurvey, "name" | "url">

const unread = (node: Named, problem: EngineProblem): NodeSurvey => ({
  ...node,
  groups: [],
  problem,
  probes: [],
  rows: []
})

const surveyNode = Effect.fnUntraced(function* (contact: Contact, driver: Driver, node: Named) {
  const names = yield* Effect.result(asked(contact, driver.list))
  if (Result.isFailure(names)) return unread(node, names.failure)
  const readings = yield* Effect.forEach(
    names.success,
    (group) => Effect.result(asked(contact, driver.status(group))),
    { concurrency: 32 }
  )
  const groups = readings.filter(Result.isSuccess).map(({ success }) => success)
  const problem = readings.find(Result.isFailure)?.failure
  // The group `meta` of NATS has all servers.
  const [widest] = groups.toSorted((a, b) => b.voters.length - a.voters.length)
  if (widest === undefined) return { ...node, groups, problem, probes: [], rows: [] } satisfies NodeSurvey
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
    rows: [...(rows ?? [])].map(
      ([from, row]) => [from, new Map([...row].map(([to, time]) => [to, Duration.toMillis(time)]))] as const
    )
  }
})

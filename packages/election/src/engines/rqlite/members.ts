/**
 * `GroupMembers` over rqlite. It has no request that adds or promotes a member: a new node joins by itself and votes at
 * once.
 *
 * Asks `GET /status`, `/nodes` and `/debug/vars`, `POST /leader` and `DELETE /remove`. Users need the permissions
 * `status`, `leader-ops` and `remove`.
 */
import { checkOptions } from "@coterie/membership/internal/options"
import { Duration, Effect, Layer } from "effect"

import { ProtocolViolation, Unauthorized, Unavailable } from "../../ConsensusGroups.ts"
import { type ChangeOutcome, GroupMembers } from "../../GroupMembers.ts"
import { isDowngrade } from "../core/isDowngrade.ts"
import { checkHooks, type EngineHooks, type EngineHttp, type HttpQuestion, makeEngineHttp } from "../EngineHttp.ts"
import type { MemberChange } from "../members/core/MembersReading.ts"
import {
  accepted,
  isAheadOfLeader,
  membersOver,
  noLeader,
  type Observation,
  type ObservedMember,
  unsupported,
  untilCaughtUp
} from "../members/MembersDriver.ts"
import { decodeCommandLine, withCommandLines } from "../raft/commandLine.ts"
import { orShownFlags, replicaCommand, sharedFlagsOf } from "./core/replicaCommand.ts"
import type { RqliteAnswer } from "./core/rqliteAnswers.ts"
import { startCommand, startCommandByStatus } from "./core/startCommand.ts"
import { makeGroupDirectory } from "./groupDirectory.ts"
import { bodyOf, decodeNodes, decodeStatus } from "./replies.ts"
import { rqliteHeaders, type RqliteEndpoint } from "./RqliteClient.ts"
import { RqliteOptions } from "./RqliteOptions.ts"

/**
 * Provides `GroupMembers` for rqlite, with the options of `layerRqlite`. An invalid option is a defect
 * (`OptionInvalid`).
 */
export const layerRqliteMembers = (
  input: (typeof RqliteOptions)["~type.make.in"],
  hooks: EngineHooks = {}
): Layer.Layer<GroupMembers> =>
  Layer.effect(
    GroupMembers,
    Effect.gen(function* () {
      yield* checkHooks("members/rqlite", hooks)
      const options = yield* checkOptions("members/rqlite", RqliteOptions, input)
      const { responseBytesMax } = options
      const http = yield* makeEngineHttp({ ...hooks, engine: "rqlite", responseBytesMax })
      const { find, list } = yield* makeGroupDirectory(options, hooks)
      return membersOver({
        engine: "rqlite",
        list,
        localFlags: (group) =>
          find(group).pipe(
            Effect.flatMap((local) => readCommandLine({ group, http, local, options }, local.origin)),
            Effect.map((cmdline) => sharedFlagsOf(cmdline).map(({ name }) => name))
          ),
        observe: (group) => Effect.flatMap(find(group), (local) => observe({ group, http, local, options }))
      })
    })
  )

interface Group {
  readonly group: string
  readonly http: EngineHttp
  readonly local: RqliteEndpoint
  readonly options: RqliteOptions
}

const observe = Effect.fnUntraced(function* (at: Group) {
  const { origin: local } = at.local
  const own = yield* readStatus(at, local, at.options.statusTimeout)
  const { leader, self } = own
  if (leader === undefined) return yield* noLeader()
  const origin = leader === self ? local : (yield* readNodes(at, local)).get(leader)?.apiOrigin
  if (origin === undefined) return yield* new Unavailable({ detail: `the leader ${leader} does not answer` })
  const nodes = yield* readNodes(at, origin)
  const led = yield* readStatus(at, origin, at.options.statusTimeout)
  if (led.self !== leader || led.leader !== leader || led.electing) return yield* noLeader()
  // A member has an HTTP address only if the leader has just reached it at its Raft address.
  const replicas = [...led.voters, ...led.nonVoters].map(({ address, id }) => ({
    id,
    address,
    api: id === leader ? origin : nodes.get(id)?.apiOrigin
  }))
  const compare = (replica: Replica, applied: number) =>
    Effect.flatMap(probe(at, replica, applied), (status) =>
      status === undefined ? Effect.undefined : compareWithLeader(at, status, { ...led, origin })
    )
  const first = yield* Effect.forEach(replicas, (replica) => compare(replica, 0), { concurrency: 16 })
  // Not the leader's own index: a node may lead before it has applied its log.
  const applied = Math.max(led.applied, ...first.map((seen) => (seen?.isInLine === true ? seen.applied : 0)))
  const answers = yield* Effect.forEach(
    replicas,
    Effect.fnUntraced(function* (replica, index) {
      const { address, api, id } = replica
      const seen = first[index]
      const status = seen !== undefined && seen.applied < applied ? yield* compare(replica, applied) : seen
      const member: ObservedMember = {
        id,
        name: id,
        peerAddress: address,
        clientAddress: api === undefined ? "" : new URL(api).host,
        isVoter: led.voters.some((voter) => voter.id === id),
        answers: status !== undefined,
        isCaughtUp: status?.isInLine === true && status.applied >= applied,
        isAhead: status?.isAhead === true,
        entriesBehind: status && Math.max(0, applied - status.applied)
      }
      return { member, agrees: status?.agrees === true }
    }),
    { concurrency: 16 }
  )
  const members = answers.map(({ member }) => member)
  const running = replicas.flatMap(({ api }, index) => {
    const member = members[index]
    return api !== undefined && member?.answers === true ? [{ ...member, api }] : []
  })
  return {
    reading: { self, leader, joinsAs: "voter" },
    members,
    confirmedBy: answers.filter(({ agrees }) => agrees).map(({ member }) => member.id),
    send: (change) => send(at, origin, change),
    ...(yield* aboutNewcomers(at, running, { ...led, origin }))
  } satisfies Observation
})

const aboutNewcomers = Effect.fnUntraced(function* (
  at: Group,
  running: ReadonlyArray<ObservedMember & { readonly api: string }>,
  { origin: leader, ...status }: Status & { readonly origin: string }
): Effect.fn.Return<Pick<Observation, "isOpen" | "replicaCommand" | "startCommand">> {
  const seeds = running.map(({ peerAddress }) => peerAddress)
  // The first that answers, so that the command stays the same when the leader changes.
  const cmdline = yield* Effect.orElseSucceed(readCommandLine(at, running[0]?.api ?? leader), () => [])
  return {
    startCommand: (newcomer, role) =>
      cmdline.length === 0
        ? startCommandByStatus(seeds, newcomer, status, role)
        : startCommand(seeds, newcomer, cmdline, role),
    replicaCommand: (newcomer, role) =>
      withCommandLines(
        running.filter(({ isVoter, name }) => isVoter && name !== newcomer.name),
        ({ api }) => readCommandLine(at, api)
      ).pipe(Effect.map((voters) => orShownFlags(replicaCommand(seeds, newcomer, voters, role), status.shownFlags))),
    isOpen: ({ clientAddress }) =>
      Effect.isSuccess(readStatus(at, `${new URL(leader).protocol}//${clientAddress}`, at.options.probeTimeout))
  }
})

type Status = Effect.Success<ReturnType<typeof readStatus>>

const idsOf = ({ voters }: Status): string => JSON.stringify(voters.map(({ id }) => id))

interface Replica {
  readonly id: string
  readonly api: string | undefined
}

const compareWithLeader = Effect.fnUntraced(function* (
  at: Group,
  status: Status,
  led: Status & { readonly origin: string }
) {
  const readEnd = Effect.flatMap(readStatus(at, led.origin, at.options.statusTimeout), (later) =>
    later.self === led.self && later.leader === led.self ? Effect.succeed(later.end) : Effect.fail(noLeader())
  )
  // A member of a later term may follow a new leader that this one has not heard of yet.
  const isAhead =
    status.self !== led.self &&
    (status.term ?? 0) <= (led.term ?? 0) &&
    (yield* isAheadOfLeader(status.applied, led.end, readEnd))
  // `/status` also lists changes that are not committed yet. An emptied node may refill from the leader, and keep its own list of one.
  const agrees = status.leader === led.self && idsOf(status) === idsOf(led)
  return { applied: status.applied, agrees, isAhead, isInLine: agrees && !isAhead }
})

/**
 * Undefined when the member is unreachable, or another one answers at its address. A member that refuses us counts as
 * reachable.
 */
const probe = (at: Group, { api, id }: Replica, applied: number) =>
  api === undefined
    ? Effect.undefined
    : untilCaughtUp(readStatus(at, api, at.options.probeTimeout), (status) => status.applied >= applied).pipe(
        Effect.map((status) => (status.self === id ? status : undefined)),
        Effect.catchIf(
          (reason) => reason._tag !== "Unauthorized",
          () => Effect.undefined
        )
      )

/** `/readyz?sync` and `raft.applied_index` say "done" while entries are still being applied; `fsm_index` doesn't. */
const readStatus = Effect.fnUntraced(function* (at: Group, origin: string, timeout: Duration.Duration) {
  const body = yield* get(at, origin, { path: "/status", timeout })
  const { health, shownFlags, status } = yield* decodeStatus(at.group, body)
  const applied = health.fsmIndex
  return applied === undefined
    ? yield* new ProtocolViolation({ detail: "GET /status: store.fsm_index is missing" })
    : { ...status, health, shownFlags, applied, end: Math.max(applied, health.lastLogIndex, health.lastSnapshotIndex) }
})

const readNodes = (at: Group, origin: string) => {
  const { nodesTimeout, probeTimeout } = at.options
  const query = `nonvoters&ver=2&timeout=${Math.ceil(Duration.toMillis(probeTimeout))}ms`
  const timeout = Duration.sum(probeTimeout, nodesTimeout)
  return Effect.flatMap(get(at, origin, { path: "/nodes", query, timeout }), decodeNodes)
}

/** Fails where a proxy hides the route, and from 10.8 on. */
const readCommandLine = (at: Group, origin: string) =>
  get(at, origin, { path: "/debug/vars", timeout: at.options.statusTimeout }).pipe(Effect.flatMap(decodeCommandLine))

const get = (at: Group, origin: string, request: Pick<HttpQuestion, "path" | "query" | "timeout">) =>
  Effect.flatMap(ask(at, origin, { ...request, method: "GET" }), bodyOf(request.path))

const ask = Effect.fnUntraced(function* (
  { http, local }: Group,
  origin: string,
  request: Omit<HttpQuestion, "headers">
) {
  if (isDowngrade(local.origin, origin))
    return yield* new Unauthorized({ detail: `${origin} is advertised without TLS, credentials stay here` })
  const headers = rqliteHeaders(local.auth, request.body !== undefined)
  return yield* http.ask({ origin, tls: local.tls }, { ...request, headers })
})

const send = (at: Group, leader: string, change: MemberChange): Effect.Effect<ChangeOutcome> => {
  if (change._tag !== "Remove" && change._tag !== "TransferLeadership") return unsupported("rqlite", change._tag)
  const route =
    change._tag === "Remove"
      ? ({ method: "DELETE", path: "/remove" } as const)
      : ({ method: "POST", path: "/leader", query: "wait" } as const)
  const body = JSON.stringify({ id: change.member })
  return Effect.match(ask(at, leader, { ...route, body, timeout: at.options.transferTimeout }), {
    onFailure: ({ message }) => ({ _tag: "Unknown", detail: message }),
    onSuccess: (answer) => outcomeOf(route.path, answer)
  })
}

/** Any 500 may hide a success: `leadership lost while committing log` did. */
const outcomeOf = (path: "/leader" | "/remove", { body, status }: RqliteAnswer): ChangeOutcome => {
  if (status === 200) return accepted
  if (status === 401 || status === 403) {
    const permission = path === "/remove" ? "remove" : "leader-ops"
    return {
      _tag: "Refused",
      detail: `rqlite answered ${status}: the user needs the permission ${permission}`
    }
  }
  const detail = `${path} answered ${status} ${body.slice(0, 160).replaceAll(/[\p{Cc}\s]+/gu, " ")}`.trim()
  return { _tag: body.includes("leader not found") ? "NotYet" : "Unknown", detail }
}

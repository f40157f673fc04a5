/**
 * `GroupMembers` over etcd, through the JSON gateway or gRPC. A member's id is hexadecimal, as `etcdctl member list`
 * prints it.
 *
 * Asks for status, the list of members, a member's command line, a hash and a transfer, and adds, promotes, removes and
 * defragments members. With authentication on, the user needs the role `root`.
 */
import { checkOptions } from "@coterie/membership/internal/options"
import { type Duration, Effect, Layer } from "effect"

import { type ProtocolViolation, Unauthorized, Unavailable, Unsupported } from "../../ConsensusGroups.ts"
import { type ChangeOutcome, GroupMembers, MembersUnreadable } from "../../GroupMembers.ts"
import { isDowngrade } from "../core/isDowngrade.ts"
import { checkHooks, type EngineHooks, makeEngineHttp, type Silence } from "../EngineHttp.ts"
import { followGroups } from "../followGroups.ts"
import type { MemberChange, Newcomer } from "../members/core/MembersReading.ts"
import {
  accepted,
  isAheadOfLeader,
  membersOver,
  noLeader,
  type Observation,
  type ObservedMember,
  type Unreadable,
  unsupported,
  untilCaughtUp
} from "../members/MembersDriver.ts"
import { withCommandLines } from "../raft/commandLine.ts"
import { hashCall } from "./askData.ts"
import { adminCalls } from "./core/adminCalls.ts"
import type { EtcdMember } from "./core/EtcdState.ts"
import { etcdMemberCalls } from "./core/memberCalls.ts"
import { flagNamesOf, replicaCommand } from "./core/replicaCommand.ts"
import { type Joiner, startCommand } from "./core/startCommand.ts"
import { find } from "./driver.ts"
import { type EtcdClient, type EtcdRefused, makeEtcdClient } from "./EtcdClient.ts"
import { EtcdOptions } from "./EtcdOptions.ts"
import type { EtcdStatus } from "./EtcdSurvey.ts"
import { readCommandLine } from "./peerPort.ts"
import { decimalOf, decodeMembers, decodeStatus } from "./replies.ts"
import { clearAlarm, type Cluster, defragment, readStorage } from "./storage.ts"
import { withGrpc } from "./withGrpc.ts"

/** Provides `GroupMembers` for etcd, with the options of `layerEtcd`. An invalid option is a defect (`OptionInvalid`). */
export const layerEtcdMembers = (
  input: (typeof EtcdOptions)["~type.make.in"],
  hooks: EngineHooks = {}
): Layer.Layer<GroupMembers> =>
  Layer.effect(
    GroupMembers,
    Effect.gen(function* () {
      yield* checkHooks("members/etcd", hooks)
      const options = yield* checkOptions("members/etcd", EtcdOptions, input)
      const { responseBytesMax } = options
      const http = withGrpc(
        yield* makeEngineHttp({ ...hooks, engine: "etcd", responseBytesMax }),
        new Map([...etcdMemberCalls, ...adminCalls, ...hashCall])
      )
      const clusters = followGroups(
        options.groups,
        hooks,
        ({ auth = options.auth, tls = options.tls, url }): Cluster => {
          const { origin } = new URL(url)
          const client = makeEtcdClient<string>(http, { origin, auth, tls })
          return { options, local: origin, client, caller: { http, tls } }
        }
      )
      const members = membersOver({
        engine: "etcd",
        list: Effect.sync(() => [...clusters().keys()]),
        localFlags: (group) =>
          find(clusters, group).pipe(
            Effect.flatMap(({ caller, local }) => readCommandLine(caller, local, options.statusTimeout)),
            Effect.map(flagNamesOf)
          ),
        observe: (group) => Effect.flatMap(find(clusters, group), observe)
      })
      return { ...members, storage: storageOf(clusters) }
    })
  )

const storageOf = (clusters: () => ReadonlyMap<string, Cluster>): NonNullable<GroupMembers["Service"]["storage"]> => {
  const change = (group: string, request: (cluster: Cluster) => Effect.Effect<unknown, EtcdRefused | Silence>) =>
    Effect.matchEffect(find(clusters, group), {
      onSuccess: (cluster) => Effect.match(request(cluster), { onSuccess: () => accepted, onFailure: outcomeOf }),
      onFailure: ({ message }) => Effect.succeed<ChangeOutcome>({ _tag: "Refused", detail: message })
    })
  return {
    read: (group) =>
      find(clusters, group).pipe(
        Effect.flatMap((cluster) => Effect.mapError(readStorage(cluster), unreadable)),
        Effect.mapError((reason) => new MembersUnreadable({ group, reason }))
      ),
    defragment: (group, timeout) => change(group, (cluster) => defragment(cluster, timeout)),
    clearAlarm: (group) => change(group, clearAlarm)
  }
}

const observe = Effect.fnUntraced(function* (cluster: Cluster) {
  const { local, options } = cluster
  const own = yield* readStatus(cluster, local, options.statusTimeout)
  const { id: self, leader } = own
  if (leader === undefined) return yield* noLeader()
  const originOf = (member: EtcdMember | undefined) =>
    member?.id === self ? local : member?.origins.find((origin) => !isDowngrade(local, origin))
  const origin =
    leader === self ? local : originOf((yield* readList(cluster, local, false)).find(({ id }) => id === leader))
  if (origin === undefined)
    return yield* new Unavailable({ detail: `the leader ${leader} advertises no usable client URL` })
  const status = leader === self ? own : yield* readStatus(cluster, origin, options.statusTimeout)
  const { committed } = status
  // 3.4 ignores `linearizable`, so its list is only as new as what the leader has applied.
  const led = status.applied >= committed ? status : yield* probe(cluster, origin, leader, committed)
  if (led?.id !== leader || led.leader !== leader || led.applied < committed) return yield* noLeader()
  const listed = yield* readList(cluster, origin, true)
  const answers = yield* Effect.forEach(
    listed,
    (member) => observeMember(cluster, member, originOf(member), { ...led, committed, origin }),
    { concurrency: 16 }
  )
  // The first that answers, so that the command stays the same when the leader changes.
  const first = answers.find(({ observed }) => observed.answers)
  const model =
    first?.at !== undefined && listed.some(({ clientUrls }) => clientUrls.length === 0)
      ? yield* readModel(cluster, first.member, first.at)
      : undefined
  return {
    reading: {
      self,
      leader,
      joinsAs: "learner",
      ...((yield* lacksRoot(cluster, origin)) && { missingPermission: "the role root" })
    },
    members: answers.map(({ observed }) => observed),
    confirmedBy: answers.filter(({ agrees }) => agrees).map(({ observed }) => observed.id),
    send: (change) => send(cluster, origin, requestFor(change, listed)),
    startCommand: (newcomer) => startCommand(listed, joinerOf(listed, newcomer), model),
    replicaCommand: (newcomer) =>
      withCommandLines(
        answers.flatMap(({ at, member, observed }) =>
          at !== undefined && observed.isVoter && observed.answers ? [{ ...member, at }] : []
        ),
        ({ at }) => readCommandLine(cluster.caller, at, options.statusTimeout)
      ).pipe(Effect.map((voters) => replicaCommand(listed, joinerOf(listed, newcomer), voters)))
  } satisfies Observation
})

const joinerOf = (listed: ReadonlyArray<EtcdMember>, { clientAddress, name, peerAddress }: Newcomer): Joiner => ({
  name,
  peerUrl: urlOf(listed, "peerUrls", peerAddress),
  clientUrl: urlOf(listed, "clientUrls", clientAddress)
})

const observeMember = Effect.fnUntraced(function* (
  cluster: Cluster,
  member: EtcdMember,
  at: string | undefined,
  leader: EtcdStatus & { readonly origin: string }
) {
  const { clientUrls, id, isLearner, name, peerUrls } = member
  const { committed, origin, term } = leader
  const status = id === leader.id ? leader : at === undefined ? undefined : yield* probe(cluster, at, id, committed)
  const readEnd = Effect.flatMap(readStatus(cluster, origin, cluster.options.statusTimeout), (later) =>
    later.id === leader.id && later.leader === leader.id ? Effect.succeed(later.committed) : Effect.fail(noLeader())
  )
  // A member of a later term may follow a new leader that this one has not heard of yet.
  const isAhead =
    status !== undefined &&
    id !== leader.id &&
    status.term <= term &&
    (yield* isAheadOfLeader(status.applied, committed, readEnd))
  const agrees = status !== undefined && status.leader === leader.id
  const observed: ObservedMember = {
    id,
    name,
    peerAddress: addressOf(peerUrls[0]),
    clientAddress: addressOf(clientUrls[0]),
    isVoter: !isLearner,
    // One that is cut off from the leader still answers us.
    answers: status?.leader !== undefined,
    isCaughtUp: agrees && status.applied >= committed && !isAhead,
    isAhead,
    entriesBehind: status && Math.max(0, committed - status.applied)
  }
  return { member, at, observed, agrees }
})

/** Hashing takes the same role as changing members. For a future revision it fails at once, after the role was checked. */
const lacksRoot = ({ client, options }: Cluster, origin: string): Effect.Effect<boolean> => {
  const body = { revision: String(Number.MAX_SAFE_INTEGER) }
  return Effect.match(client.ask(origin, { path: "/v3/maintenance/hashkv", body, timeout: options.statusTimeout }), {
    onSuccess: () => false,
    onFailure: (error) => error._tag === "EtcdRefused" && ["TokenRefused", "Unauthorized"].includes(error.failure._tag)
  })
}

/** Only needed while a member waits to be started. */
const readModel = ({ caller, options }: Cluster, member: EtcdMember, origin: string) =>
  readCommandLine(caller, origin, options.statusTimeout).pipe(
    Effect.map((cmdline) => ({ ...member, cmdline })),
    Effect.orElseSucceed(() => undefined)
  )

/** As it was written: `URL` would drop a default port. */
const addressOf = (url = ""): string => url.replace(/^\w+:\/\//, "").replace(/\/$/, "")

/** The URL of an address, with the scheme that the members use. */
const urlOf = (listed: ReadonlyArray<EtcdMember>, kind: "clientUrls" | "peerUrls", address: string): string =>
  `${listed.some((member) => member[kind][0]?.startsWith("https:") === true) ? "https" : "http"}://${address}`

/** Undefined when the member is unreachable, or another one answers at its address. */
const probe = (cluster: Cluster, origin: string, id: string, committed: number) =>
  untilCaughtUp(readStatus(cluster, origin, cluster.options.probeTimeout), ({ applied }) => applied >= committed).pipe(
    Effect.map((status) => (status.id === id ? status : undefined)),
    Effect.orElseSucceed(() => undefined)
  )

const readStatus = (cluster: Cluster, origin: string, timeout: Duration.Duration) =>
  read(cluster, origin, { path: "/v3/maintenance/status", body: {}, timeout }, decodeStatus)

const readList = (cluster: Cluster, origin: string, linearizable: boolean) => {
  const request = {
    path: "/v3/cluster/member/list",
    body: { linearizable },
    timeout: cluster.options.statusTimeout
  }
  return Effect.map(read(cluster, origin, request, decodeMembers), ({ members }) => members)
}

type Request = Parameters<EtcdClient<string>["ask"]>[1]

const read = <A>(
  { client }: Cluster,
  origin: string,
  request: Request,
  decode: (body: string) => Effect.Effect<A, ProtocolViolation>
) => client.ask(origin, request).pipe(Effect.mapError(unreadable), Effect.flatMap(decode))

const unreadable = (error: EtcdRefused | Silence): Unreadable => {
  if (error._tag !== "EtcdRefused") return error
  const { _tag, detail } = error.failure
  if (_tag === "Unauthorized" || _tag === "TokenRefused") return new Unauthorized({ detail })
  return _tag === "Unsupported" ? new Unsupported({ detail }) : new Unavailable({ detail })
}

const requestFor = (change: MemberChange, listed: ReadonlyArray<EtcdMember>): Omit<Request, "timeout"> | string => {
  const decimal = (member: string) => decimalOf(listed.find(({ id }) => id === member))
  switch (change._tag) {
    case "Admit": {
      const peerURLs = [urlOf(listed, "peerUrls", change.newcomer.peerAddress)]
      return { path: "/v3/cluster/member/add", body: { peerURLs, isLearner: true } }
    }
    case "Promote":
      return { path: "/v3/cluster/member/promote", body: { ID: decimal(change.member) } }
    case "Remove":
      return { path: "/v3/cluster/member/remove", body: { ID: decimal(change.member) } }
    case "TransferLeadership":
      return { path: "/v3/maintenance/transfer-leadership", body: { targetID: decimal(change.member) } }
    case "Move":
    case "CancelMove":
      return change._tag
  }
}

const send = (
  { client, options }: Cluster,
  leader: string,
  request: ReturnType<typeof requestFor>
): Effect.Effect<ChangeOutcome> =>
  typeof request === "string"
    ? unsupported("etcd", request)
    : Effect.match(client.ask(leader, { ...request, timeout: options.transferTimeout }), {
        onSuccess: () => accepted,
        onFailure: outcomeOf
      })

/**
 * By message, as the codes differ between versions. The first that matches counts: the second message begins like the
 * first.
 */
const outcomes: ReadonlyArray<readonly [RegExp, ChangeOutcome["_tag"]]> = [
  [/in sync with leader|unhealthy cluster|not enough started members|not leader/, "NotYet"],
  [/can only promote a learner|member not found|ID already exist|URLs already exist/i, "Accepted"],
  [/too many learner|URLs are invalid/, "Refused"]
]

const outcomeOf = (error: EtcdRefused | Silence): ChangeOutcome => {
  const reason = unreadable(error)
  if (reason._tag === "Unauthorized")
    return { _tag: "Refused", detail: `${reason.detail}; the user needs the role root` }
  const detail = "detail" in reason ? reason.detail : reason.message
  const tag = outcomes.find(([pattern]) => pattern.test(detail))?.[1] ?? "Unknown"
  return tag === "Accepted" ? accepted : { _tag: tag, detail }
}

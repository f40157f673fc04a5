/**
 * `GroupMembers` over etcd, through the JSON gateway or gRPC. A member's id is hexadecimal, as `etcdctl member list` prints it.
 *
 * Asks for status, the list of members and a transfer, and adds, promotes and removes members. With authentication on, the user needs the role `root`.
 */
import { checkOptions } from "@coterie/membership/options"
import { type Duration, Effect, Layer, Schema } from "effect"

import {
  ProtocolViolation,
  Unauthorized,
  Unavailable,
  UnknownGroup,
  Unsupported
} from "../ConsensusGroups.ts"
import { isDowngrade } from "../core/isDowngrade.ts"
import { type EngineHooks, makeEngineHttp, type Silence } from "../engine/EngineHttp.ts"
import { type EtcdClient, type EtcdRefused, makeEtcdClient } from "../engine/etcd/EtcdClient.ts"
import { EtcdOptions } from "../engine/etcd/EtcdOptions.ts"
import { hexOf } from "../engine/etcd/replies.ts"
import { withGrpc } from "../engine/etcd/withGrpc.ts"
import { type ChangeOutcome, GroupMembers, type StartCommand } from "../GroupMembers.ts"
import { etcdMemberCalls } from "./core/etcdMemberCalls.ts"
import type { MemberChange, Newcomer } from "./core/MembersReading.ts"
import {
  accepted,
  membersOver,
  noLeader,
  type Observation,
  type ObservedMember,
  type Unreadable,
  unsupported,
  untilCaughtUp
} from "./MembersDriver.ts"

/** The members of etcd clusters, with the options of `layerEtcd`; a wrong option is a defect, `OptionInvalid`. */
export const layerEtcdMembers = (
  input: (typeof EtcdOptions)["~type.make.in"],
  hooks: EngineHooks = {}
): Layer.Layer<GroupMembers> =>
  Layer.effect(
    GroupMembers,
    Effect.gen(function* () {
      const options = yield* checkOptions("members/etcd", EtcdOptions, input)
      const { responseBytesMax } = options
      const http = withGrpc(
        yield* makeEngineHttp({ ...hooks, engine: "etcd", responseBytesMax }),
        etcdMemberCalls
      )
      const clusters = new Map(
        options.groups.map(({ auth = options.auth, name, tls = options.tls, url }): [string, Cluster] => {
          const { origin } = new URL(url)
          return [name, { options, local: origin, client: makeEtcdClient(http, { origin, auth, tls }) }]
        })
      )
      const known = [...clusters.keys()]
      return membersOver({
        engine: "etcd",
        list: Effect.succeed(known),
        observe: (group) => {
          const cluster = clusters.get(group)
          return cluster === undefined ? Effect.fail(new UnknownGroup({ known })) : observe(cluster)
        }
      })
    })
  )

interface Cluster {
  readonly options: EtcdOptions
  readonly client: EtcdClient<string>
  /** Origin of the local member. */
  readonly local: string
}

/** 64 bits as decimal text. The gateway leaves out what is zero, empty or false. */
const Uint64 = Schema.String.check(Schema.isPattern(/^\d{1,20}$/))
const Urls = Schema.optionalKey(Schema.Array(Schema.String.check(Schema.isMaxLength(512))))

const Status = Schema.Struct({
  header: Schema.Struct({ member_id: Uint64 }),
  leader: Schema.optionalKey(Uint64),
  raftIndex: Schema.optionalKey(Uint64),
  raftAppliedIndex: Schema.optionalKey(Uint64)
})
const Listed = Schema.Struct({
  ID: Uint64,
  name: Schema.optionalKey(Schema.String.check(Schema.isMaxLength(1024))),
  peerURLs: Urls,
  clientURLs: Urls,
  isLearner: Schema.optionalKey(Schema.Boolean)
})
type Listed = typeof Listed.Type
const MemberList = Schema.Struct({ members: Schema.Array(Listed).check(Schema.isMaxLength(1000)) })

const observe = Effect.fnUntraced(function* (cluster: Cluster) {
  const { local, options } = cluster
  const { id: self, leader } = yield* readStatus(cluster, local, options.statusTimeout)
  if (leader === undefined) return yield* noLeader()
  const originOf = (member: Listed | undefined) =>
    member?.ID === self ? local : member?.clientURLs?.find((url) => isSafeOrigin(local, url))
  const origin = originOf((yield* readList(cluster, local, false)).find(({ ID }) => ID === leader))
  if (origin === undefined)
    return yield* new Unavailable({ detail: `the leader ${hexOf(leader)} advertises no usable client URL` })
  const { committed } = yield* readStatus(cluster, origin, options.statusTimeout)
  // 3.4 ignores `linearizable`, so its list is only as new as what the leader has applied.
  const led = yield* probe(cluster, origin, leader, committed)
  if (led?.leader !== leader || led.applied < committed) return yield* noLeader()
  const listed = yield* readList(cluster, origin, true)
  const answers = yield* Effect.forEach(
    listed,
    Effect.fnUntraced(function* (member) {
      const { clientURLs = [], ID, isLearner = false, name = "", peerURLs = [] } = member
      const at = originOf(member)
      const status = at === undefined ? undefined : yield* probe(cluster, at, ID, committed)
      const observed: ObservedMember = {
        id: hexOf(ID),
        name: name === "" ? hexOf(ID) : name,
        peerAddress: addressOf(peerURLs[0]),
        clientAddress: addressOf(clientURLs[0]),
        isVoter: !isLearner,
        // One that is cut off from the leader still answers us.
        answers: status?.leader !== undefined,
        isCaughtUp: status?.leader === leader && status.applied >= committed,
        entriesBehind: status && Math.max(0, committed - status.applied)
      }
      return { observed, agrees: status?.leader === leader }
    }),
    { concurrency: 16 }
  )
  return {
    reading: { self: hexOf(self), leader: hexOf(leader), joinsAs: "learner" },
    members: answers.map(({ observed }) => observed),
    confirmedBy: answers.filter(({ agrees }) => agrees).map(({ observed }) => observed.id),
    send: (change) => send(cluster, origin, requestFor(change, listed)),
    startCommand: (newcomer) => startCommand(listed, newcomer)
  } satisfies Observation
})

const isSafeOrigin = (local: string, url: string): boolean =>
  /^https?:/.test(url) && URL.canParse(url) && !isDowngrade(local, url)

/** As it was written: `URL` would drop a default port. */
const addressOf = (url = ""): string => url.replace(/^\w+:\/\//, "").replace(/\/$/, "")

/** The URL of an address, with the scheme that the members use. */
const urlOf = (listed: ReadonlyArray<Listed>, kind: "clientURLs" | "peerURLs", address: string): string =>
  `${listed.some((member) => member[kind]?.[0]?.startsWith("https:") === true) ? "https" : "http"}://${address}`

/** Undefined when the member is silent, or another one answers at its address. */
const probe = (cluster: Cluster, origin: string, id: string, committed: number) =>
  untilCaughtUp(
    readStatus(cluster, origin, cluster.options.probeTimeout),
    ({ applied }) => applied >= committed
  ).pipe(
    Effect.map((status) => (status.id === id ? status : undefined)),
    Effect.orElseSucceed(() => undefined)
  )

const readStatus = (cluster: Cluster, origin: string, timeout: Duration.Duration) =>
  Effect.map(
    read(cluster, origin, { path: "/v3/maintenance/status", body: {}, timeout }, Status),
    ({ header, leader, raftAppliedIndex = "0", raftIndex = "0" }) => ({
      id: header.member_id,
      leader: leader === "0" ? undefined : leader,
      committed: Number(raftIndex),
      applied: Number(raftAppliedIndex)
    })
  )

const readList = (cluster: Cluster, origin: string, linearizable: boolean) => {
  const request = {
    path: "/v3/cluster/member/list",
    body: { linearizable },
    timeout: cluster.options.statusTimeout
  }
  return Effect.map(read(cluster, origin, request, MemberList), ({ members }) => members)
}

type Request = Parameters<EtcdClient<string>["ask"]>[1]

const read = <A>({ client }: Cluster, origin: string, request: Request, reply: Schema.Codec<A, unknown>) =>
  client.ask(new URL(origin).origin, request).pipe(
    Effect.mapError(unreadable),
    Effect.flatMap((body) =>
      Effect.mapError(
        Schema.decodeEffect(Schema.fromJsonString(reply))(body),
        ({ message }) => new ProtocolViolation({ detail: `POST ${request.path}: ${message.slice(0, 200)}` })
      )
    )
  )

const unreadable = (error: EtcdRefused | Silence): Unreadable => {
  if (error._tag !== "EtcdRefused") return error
  const { _tag, detail } = error.failure
  if (_tag === "Unauthorized" || _tag === "TokenRefused") return new Unauthorized({ detail })
  return _tag === "Unsupported" ? new Unsupported({ detail }) : new Unavailable({ detail })
}

const requestFor = (
  change: MemberChange,
  listed: ReadonlyArray<Listed>
): Omit<Request, "timeout"> | string => {
  const decimal = (hex: string) => listed.find(({ ID }) => hexOf(ID) === hex)?.ID ?? "0"
  switch (change._tag) {
    case "Admit": {
      const peerURLs = [urlOf(listed, "peerURLs", change.newcomer.peerAddress)]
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
    : Effect.match(client.ask(new URL(leader).origin, { ...request, timeout: options.transferTimeout }), {
        onSuccess: () => accepted,
        onFailure: outcomeOf
      })

/** By message, as the codes differ between versions. The first that matches counts: the second message begins like the first. */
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

const startCommand = (listed: ReadonlyArray<Listed>, newcomer: Newcomer): StartCommand => {
  const peerUrl = urlOf(listed, "peerURLs", newcomer.peerAddress)
  const clientUrl = urlOf(listed, "clientURLs", newcomer.clientAddress)
  const others = listed
    .flatMap(({ ID, name = "", peerURLs = [] }) =>
      peerURLs.map((url) => ({ name: name === "" ? hexOf(ID) : name, url }))
    )
    .filter(({ url }) => url !== peerUrl)
    .map(({ name, url }) => `${name}=${url}`)
  return {
    command: [
      "etcd",
      `--name=${newcomer.name}`,
      `--data-dir=${newcomer.name}.etcd`,
      `--listen-peer-urls=${listenUrl(peerUrl)}`,
      `--initial-advertise-peer-urls=${peerUrl}`,
      `--listen-client-urls=${listenUrl(clientUrl)}`,
      `--advertise-client-urls=${clientUrl}`,
      `--initial-cluster=${[...others, `${newcomer.name}=${peerUrl}`].join(",")}`,
      "--initial-cluster-state=existing"
    ],
    notes: ["The data folder must be empty. Add the flags for TLS that the other members have."]
  }
}

/** etcd listens on IP addresses only. */
const listenUrl = (url: string): string => url.replace(/\/\/(?!localhost:|\[|[\d.]+:)[^:]+/, "//0.0.0.0")

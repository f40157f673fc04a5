/** The JSON that etcd's gateway answers with, decoded with bounds; only what the driver uses is looked at. */
import { Effect, Result, Schema } from "effect"

import { type GroupStatus, ProtocolViolation } from "../../ConsensusGroups.ts"
import type { EtcdStatus } from "./core/EtcdState.ts"

/** 64 bits as decimal text, which a JavaScript number would round. */
const Id = Schema.String.check(Schema.isPattern(/^\d{1,20}$/))
const Url = Schema.String.check(Schema.isMaxLength(512))

/** The gateway leaves out what is zero, empty or false. */
const StatusReply = Schema.Struct({
  header: Schema.Struct({ cluster_id: Schema.optionalKey(Id), member_id: Id }),
  leader: Schema.optionalKey(Id),
  raftTerm: Schema.optionalKey(Id),
  raftIndex: Schema.optionalKey(Id),
  raftAppliedIndex: Schema.optionalKey(Id),
  version: Schema.optionalKey(Schema.String),
  isLearner: Schema.optionalKey(Schema.Boolean),
  dbSize: Schema.optionalKey(Id),
  dbSizeInUse: Schema.optionalKey(Id),
  dbSizeQuota: Schema.optionalKey(Schema.String),
  errors: Schema.optionalKey(Schema.Array(Schema.String)),
  downgradeInfo: Schema.optionalKey(
    Schema.Struct({
      enabled: Schema.optionalKey(Schema.Boolean),
      targetVersion: Schema.optionalKey(Schema.String)
    })
  )
})
const decodeStatusReply = Schema.decodeUnknownResult(Schema.fromJsonString(StatusReply))

const MemberList = Schema.Struct({
  header: Schema.optionalKey(Schema.Struct({ member_id: Schema.optionalKey(Id) })),
  members: Schema.Array(
    Schema.Struct({
      ID: Id,
      name: Schema.optionalKey(Schema.String.check(Schema.isMaxLength(1024))),
      peerURLs: Schema.optionalKey(Schema.Array(Url).check(Schema.isMaxLength(100))),
      clientURLs: Schema.optionalKey(Schema.Array(Url).check(Schema.isMaxLength(100))),
      isLearner: Schema.optionalKey(Schema.Boolean)
    })
  ).check(Schema.isMaxLength(1000))
})
const decodeMemberList = Schema.decodeUnknownResult(Schema.fromJsonString(MemberList))

const TokenReply = Schema.Struct({
  token: Schema.NonEmptyString.check(Schema.isPattern(/^[\x21-\x7e]{1,8192}$/))
})
const decodeTokenReply = Schema.decodeUnknownResult(Schema.fromJsonString(TokenReply))

/** An entry of the list of members. */
export interface EtcdMember {
  /** Hexadecimal, as etcd's own tools print it. */
  readonly id: string
  /** Its `--name`; its id until it has started. */
  readonly name: string
  /** Its name if no other member has that, otherwise its id. */
  readonly replica: string
  readonly isLearner: boolean
  readonly peerUrls: ReadonlyArray<string>
  readonly clientUrls: ReadonlyArray<string>
  /** Of the first peer URL, host:port. */
  readonly peerAddress: string
  /** Of the client URLs with http or https; none while it has not started. */
  readonly origins: ReadonlyArray<string>
}

/** Reads `/v3/maintenance/status`. */
export const decodeStatus = (body: string): Effect.Effect<EtcdStatus, ProtocolViolation> =>
  Effect.map(decoded("/v3/maintenance/status", decodeStatusReply(body)), (reply) => {
    const { dbSize = "0", dbSizeQuota, downgradeInfo, errors = [], header, leader = "0" } = reply
    return {
      id: hexOf(header.member_id),
      clusterId: header.cluster_id,
      version: reply.version,
      leader: leader === "0" ? undefined : hexOf(leader),
      term: Number(reply.raftTerm ?? 0),
      committed: Number(reply.raftIndex ?? 0),
      applied: Number(reply.raftAppliedIndex ?? 0),
      isLearner: reply.isLearner === true,
      sizeBytes: Number(dbSize),
      usedBytes: Number(reply.dbSizeInUse ?? dbSize),
      quotaBytes: dbSizeQuota === undefined ? undefined : Number(dbSizeQuota),
      alarms: errors.flatMap(alarmIn),
      downgradeTo: downgradeInfo?.enabled === true ? downgradeInfo.targetVersion : undefined
    }
  })

/** Such as "memberID:123 alarm:NOSPACE". The status has the alarms without the entry in the log that asking for them would cost. */
const alarmIn = (error: string): EtcdStatus["alarms"] => {
  const [, member = "0", alarm] = /^(?:memberID:\s*(\d{1,20})\s+)?alarm:\s*(\w+)/.exec(error) ?? []
  return alarm === undefined ? [] : [{ member: hexOf(member), alarm }]
}

/** Reads `/v3/cluster/member/list`: the members, and the id of the one that answered. */
export const decodeMembers = (body: string) =>
  Effect.map(decoded("/v3/cluster/member/list", decodeMemberList(body)), ({ header, members }) => {
    const idOf = idsOf(members)
    return {
      self: header?.member_id === undefined ? undefined : hexOf(header.member_id),
      members: members.map(
        ({ clientURLs = [], ID, isLearner = false, name = "", peerURLs = [] }): EtcdMember => ({
          id: hexOf(ID),
          name: name === "" ? hexOf(ID) : name,
          replica: idOf(ID),
          isLearner,
          peerUrls: peerURLs,
          clientUrls: clientURLs,
          peerAddress: hostOf(peerURLs[0]),
          origins: clientURLs.flatMap(originOf)
        })
      )
    }
  })

/** A member as etcd knows it. */
export interface MemberReading {
  /** 64 bits as decimal text: what the API calls the member, whatever its name. */
  readonly memberId: string
  /** Where it takes requests, as it says itself: http and https; none while it has not started. */
  readonly origins: ReadonlyArray<string>
}

/** What the status of the local member and its list of members say together. */
export interface EtcdReading {
  readonly status: GroupStatus
  /** By replica id. */
  readonly members: ReadonlyMap<string, MemberReading>
  /** The replica id of a member, also of one that is not in the list. */
  readonly idOf: (memberId: string) => string
}

/** Reads a token. */
export const decodeToken = (body: string): Effect.Effect<string, ProtocolViolation> =>
  Effect.map(decoded("/v3/auth/authenticate", decodeTokenReply(body)), ({ token }) => token)

const decodeRangeReply = Schema.decodeUnknownResult(
  Schema.fromJsonString(
    Schema.Struct({
      header: Schema.Struct({ cluster_id: Id, member_id: Id, revision: Schema.optionalKey(Id) })
    })
  )
)

/** The header of an answer to `/v3/kv/range`. */
export const decodeRangeHeader = (body: string) =>
  Effect.map(decoded("/v3/kv/range", decodeRangeReply(body)), ({ header }) => header)

/** The version of the member that answered `/v3/maintenance/status`. */
export const decodeVersion = (body: string): Effect.Effect<string | undefined, ProtocolViolation> =>
  Effect.map(decoded("/v3/maintenance/status", decodeStatusReply(body)), ({ version }) => version)

/** The id of the member that answered `/v3/maintenance/status`. */
export const decodeMemberId = (body: string): Effect.Effect<string, ProtocolViolation> =>
  Effect.map(decoded("/v3/maintenance/status", decodeStatusReply(body)), ({ header }) => header.member_id)

/**
 * Reads `/v3/maintenance/status` and `/v3/cluster/member/list`. A member that was added and has not started votes already: it counts towards
 * the quorum, so it is a voter here, one that no probe reaches.
 */
export const decodeReading = Effect.fnUntraced(function* (
  group: string,
  statusBody: string,
  listBody: string
) {
  const {
    header,
    leader = "0",
    raftAppliedIndex,
    raftTerm = "0",
    version
  } = yield* decoded("/v3/maintenance/status", decodeStatusReply(statusBody))
  const { members } = yield* decoded("/v3/cluster/member/list", decodeMemberList(listBody))
  const idOf = idsOf(members)
  const replicas = (learns: boolean) =>
    members
      .filter(({ isLearner = false }) => isLearner === learns)
      .map(({ ID, peerURLs = [] }) => ({ id: idOf(ID), address: hostOf(peerURLs[0]) }))
      .toSorted((a, b) => (a.id < b.id ? -1 : 1))
  const status: GroupStatus = {
    group,
    self: idOf(header.member_id),
    leader: leader === "0" ? undefined : idOf(leader),
    term: Number(raftTerm),
    voters: replicas(false),
    nonVoters: replicas(true),
    electing: leader === "0",
    version,
    applied: raftAppliedIndex === undefined ? undefined : Number(raftAppliedIndex)
  }
  const reading: EtcdReading = {
    status,
    members: new Map(
      members.map(({ ID, clientURLs = [] }) => [
        idOf(ID),
        { memberId: ID, origins: clientURLs.flatMap(originOf) }
      ])
    ),
    idOf
  }
  return reading
})

/** A member's id as etcd's own tools print it. */
export const hexOf = (memberId: string): string => BigInt(memberId).toString(16)

/** Members go by their names; one that has none before it starts, or shares it (`default` is etcd's own choice), goes by its hexadecimal id. */
const idsOf = (members: (typeof MemberList.Type)["members"]): EtcdReading["idOf"] => {
  const taken = members.flatMap(({ ID, name = "" }) => [hexOf(ID), name])
  const isOwn = (name: string) => name !== "" && taken.indexOf(name) === taken.lastIndexOf(name)
  const ids = new Map(members.map(({ ID, name = "" }) => [ID, isOwn(name) ? name : hexOf(ID)]))
  return (memberId) => ids.get(memberId) ?? hexOf(memberId)
}

const hostOf = (url: string | undefined): string =>
  url !== undefined && URL.canParse(url) ? new URL(url).host : (url ?? "")

const originOf = (url: string): ReadonlyArray<string> =>
  /^https?:/.test(url) && URL.canParse(url) ? [new URL(url).origin] : []

const decoded = <A>(
  path: string,
  result: Result.Result<A, { readonly message: string }>
): Effect.Effect<A, ProtocolViolation> =>
  Result.isSuccess(result)
    ? Effect.succeed(result.success)
    : Effect.fail(
        new ProtocolViolation({
          detail: `POST ${path}: ${result.failure.message.slice(0, 200).replaceAll(/\s+/gu, " ")}`
        })
      )

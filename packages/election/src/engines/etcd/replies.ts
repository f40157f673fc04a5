/** The JSON that etcd's gateway answers with, decoded with bounds; only what the driver uses is looked at. */
import { Effect, Result, Schema } from "effect"

import { type GroupStatus, ProtocolViolation } from "../../ConsensusGroups.ts"
import type { EtcdMember } from "./core/EtcdState.ts"
import type { EtcdStatus } from "./EtcdSurvey.ts"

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

/**
 * Such as "memberID:123 alarm:NOSPACE". The status has the alarms without the entry in the log that asking for them
 * would cost.
 */
const alarmIn = (error: string): EtcdStatus["alarms"] => {
  const [, member = "0", alarm] = /^(?:memberID:\s*(\d{1,20})\s+)?alarm:\s*(\w+)/.exec(error) ?? []
  return alarm === undefined ? [] : [{ member: hexOf(member), alarm }]
}

/** Reads `/v3/cluster/member/list`: the members, and the id of the one that answered. */
export const decodeMembers = (body: string) =>
  Effect.map(decoded("/v3/cluster/member/list", decodeMemberList(body)), ({ header, members }) => {
    // `default` is etcd's own choice of a name, so several members may share it.
    const taken = members.flatMap(({ ID, name = "" }) => [hexOf(ID), name])
    const isOwn = (name: string) => name !== "" && taken.indexOf(name) === taken.lastIndexOf(name)
    return {
      self: header?.member_id === undefined ? undefined : hexOf(header.member_id),
      members: members.map(({ clientURLs = [], ID, isLearner = false, name = "", peerURLs = [] }): EtcdMember => ({
        id: hexOf(ID),
        name: name === "" ? hexOf(ID) : name,
        replica: isOwn(name) ? name : hexOf(ID),
        isLearner,
        peerUrls: peerURLs,
        clientUrls: clientURLs,
        peerAddress: hostOf(peerURLs[0]),
        origins: clientURLs.flatMap(originOf)
      }))
    }
  })

/** Reads `/members` of a peer port, whose ids are numbers that JavaScript would round. */
export const decodePeerList = (body: string) =>
  decodeMembers(`{"members":${body.replaceAll(/\{"id":(\d+)/g, '{"ID":"$1"')}}`)

/** What the status of the local member and its list of members say together. */
export interface EtcdReading {
  readonly status: GroupStatus
  /** By replica id. */
  readonly members: ReadonlyMap<string, EtcdMember>
  /** The replica id for a hexadecimal id, also of a member that is not in the list. */
  readonly replicaOf: (id: string) => string
}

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

/**
 * Reads `/v3/maintenance/status` and `/v3/cluster/member/list`. A member that was added and has not started votes
 * already: it counts towards the quorum, so it is a voter here, one that no probe reaches.
 */
export const decodeReading = Effect.fnUntraced(function* (
  group: string,
  statusBody: string,
  listBody: string
): Effect.fn.Return<EtcdReading, ProtocolViolation> {
  const { alarms, applied, id: self, leader, term, version } = yield* decodeStatus(statusBody)
  const { members } = yield* decodeMembers(listBody)
  const replicaOf = (id: string) => members.find((member) => member.id === id)?.replica ?? id
  const replicas = (learns: boolean) =>
    members
      .filter(({ isLearner }) => isLearner === learns)
      .map(({ peerAddress, replica }) => ({ id: replica, address: peerAddress }))
      .toSorted((a, b) => (a.id < b.id ? -1 : 1))
  const status: GroupStatus = {
    group,
    self: replicaOf(self),
    leader: leader === undefined ? undefined : replicaOf(leader),
    term,
    voters: replicas(false),
    nonVoters: replicas(true),
    electing: leader === undefined,
    version,
    applied: applied === 0 ? undefined : applied,
    ...(alarms.length > 0 && { alarms: [...new Set(alarms.map(({ alarm }) => alarm))].toSorted() })
  }
  return { status, members: new Map(members.map((member) => [member.replica, member])), replicaOf }
})

/** A member's id as etcd's own tools print it. */
export const hexOf = (decimal: string): string => BigInt(decimal).toString(16)

/** A member's id as requests carry it; "0", which is no member's, for a member that is not listed. */
export const decimalOf = (member: EtcdMember | undefined): string => BigInt(`0x${member?.id ?? 0}`).toString()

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

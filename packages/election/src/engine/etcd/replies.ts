/** The JSON that etcd's gateway answers with, decoded with bounds; only what the driver uses is looked at. */
import { Effect, Result, Schema } from "effect"

import { type GroupStatus, ProtocolViolation } from "../../ConsensusGroups.ts"

/** 64 bits as decimal text, which a JavaScript number would round. */
const Id = Schema.String.check(Schema.isPattern(/^\d{1,20}$/))
const Url = Schema.String.check(Schema.isMaxLength(512))

/** The gateway leaves out what is zero, empty or false. */
const StatusReply = Schema.Struct({
  header: Schema.Struct({ member_id: Id }),
  leader: Schema.optionalKey(Id),
  raftTerm: Schema.optionalKey(Id),
  raftAppliedIndex: Schema.optionalKey(Id),
  version: Schema.optionalKey(Schema.String)
})
const decodeStatusReply = Schema.decodeUnknownResult(Schema.fromJsonString(StatusReply))

const MemberList = Schema.Struct({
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

/** JetStream's Raft groups, our names for them, and all requests that we send about them. */

/** The group that keeps the cluster's catalogue, a replicated stream, or a replicated consumer. */
export type NatsGroup =
  | { readonly _tag: "Meta" }
  | { readonly _tag: "Stream"; readonly stream: string }
  | { readonly _tag: "Consumer"; readonly stream: string; readonly consumer: string }

/** A stream or a consumer. */
export type AssetGroup = Exclude<NatsGroup, { readonly _tag: "Meta" }>

/** The group's name: `meta`, `stream/ORDERS` or `consumer/ORDERS/worker`. */
export const groupName = (group: NatsGroup): string => {
  switch (group._tag) {
    case "Meta":
      return "meta"
    case "Stream":
      return `stream/${group.stream}`
    case "Consumer":
      return `consumer/${group.stream}/${group.consumer}`
  }
}

/** The group of this name; undefined when no group can have it. */
export const parseGroup = (name: string): NatsGroup | undefined => {
  if (name === "meta") return { _tag: "Meta" }
  const [kind, stream = "", consumer, ...more] = name.split("/")
  if (!isAssetName(stream) || more.length > 0) return undefined
  if (kind === "stream" && consumer === undefined) return { _tag: "Stream", stream }
  if (kind !== "consumer" || consumer === undefined || !isAssetName(consumer)) return undefined
  return { _tag: "Consumer", stream, consumer }
}

/** Whether text can name a stream or consumer: one token of a subject, so that no name turns a request into another one. */
export const isAssetName = (text: string): boolean => /^[^\s.*>/\\\p{Cc}]{1,255}$/u.test(text)

/** Everything that the driver ever asks of JetStream; a call that changes a group's members cannot be written. */
export type NatsRequest =
  | { readonly _tag: "StreamList"; readonly offset: number }
  | { readonly _tag: "ConsumerList"; readonly stream: string; readonly offset: number }
  | { readonly _tag: "Info"; readonly group: AssetGroup }
  /** The streams and consumers of which one server has a replica. */
  | {
      readonly _tag: "Replicas"
      readonly server: string
      readonly account: string
      readonly consumers: boolean
    }
  /**
   * The Raft state that one server has of a group, or with the id `PING` every server. No `account` stands for the
   * system account, and no `raftGroup` for all groups of the account.
   */
  | {
      readonly _tag: "RaftState"
      readonly serverId: string
      readonly account: string | undefined
      readonly raftGroup: string | undefined
    }
  /** Who asks, and of which account: what a server before 2.12 does not say when one connects. */
  | { readonly _tag: "User" }
  /** What the account uses, and its limits. */
  | { readonly _tag: "Account" }
  /** A short reply from every server that the request reaches. */
  | { readonly _tag: "RollCall" }
  /** The account's connections at every server. */
  | { readonly _tag: "Connections" }
  /** What every server says about itself: its streams and consumers, its addresses and limits, or its health. */
  | { readonly _tag: "Report"; readonly report: "JSZ" | "VARZ" | "HEALTHZ" }
  /** The routes of one server, with their round trips. */
  | { readonly _tag: "Routes"; readonly serverId: string }
  /** Without `preferred`, which servers before 2.11 do not know, any healthy replica takes over. */
  | { readonly _tag: "StepDown"; readonly group: NatsGroup; readonly preferred: string | undefined }

/** A request as it goes out. */
export interface NatsMessage {
  /** Whose credentials it needs. */
  readonly account: "own" | "system"
  readonly subject: string
  readonly payload: string
}

/** Puts a request into a subject and a payload. */
export const encodeRequest = (request: NatsRequest): NatsMessage => {
  switch (request._tag) {
    case "StreamList":
      return own("$JS.API.STREAM.LIST", { offset: request.offset })
    case "ConsumerList":
      return own(`$JS.API.CONSUMER.LIST.${request.stream}`, { offset: request.offset })
    case "Info":
      return request.group._tag === "Stream"
        ? own(`$JS.API.STREAM.INFO.${request.group.stream}`)
        : own(`$JS.API.CONSUMER.INFO.${request.group.stream}.${request.group.consumer}`)
    case "Replicas": {
      const { account, consumers: consumer, server: server_name } = request
      const body = { server_name, exact_match: true, account, streams: true, consumer }
      return { ...own("$SYS.REQ.SERVER.PING.JSZ", body), account: "system" }
    }
    case "RaftState": {
      const { account, raftGroup, serverId } = request
      const payload = JSON.stringify({ ...(account === undefined ? {} : { account }), group: raftGroup })
      return { account: "system", subject: `$SYS.REQ.SERVER.${serverId}.RAFTZ`, payload }
    }
    case "User":
      return own("$SYS.REQ.USER.INFO")
    case "Account":
      return own("$JS.API.INFO")
    case "RollCall":
      return own("$SYS.REQ.ACCOUNT.PING.STATZ", { include_unused: true })
    case "Connections":
      return own("$SYS.REQ.ACCOUNT.PING.CONNZ")
    case "Report":
      return {
        ...own(`$SYS.REQ.SERVER.PING.${request.report}`, reportOptions[request.report]),
        account: "system"
      }
    case "Routes":
      return { account: "system", subject: `$SYS.REQ.SERVER.${request.serverId}.ROUTEZ`, payload: "" }
    case "StepDown":
      return stepDown(request.group, request.preferred)
  }
}

const reportOptions = {
  // Without a limit, the answer ends after 1024 accounts.
  JSZ: { accounts: true, streams: true, consumer: true, config: true, limit: 1_000_000 },
  VARZ: undefined,
  HEALTHZ: { details: true }
}

const stepDown = (group: NatsGroup, preferred: string | undefined): NatsMessage => {
  const body = preferred === undefined ? undefined : { placement: { preferred } }
  switch (group._tag) {
    case "Meta":
      return { ...own("$JS.API.META.LEADER.STEPDOWN", body), account: "system" }
    case "Stream":
      return own(`$JS.API.STREAM.LEADER.STEPDOWN.${group.stream}`, body)
    case "Consumer":
      return own(`$JS.API.CONSUMER.LEADER.STEPDOWN.${group.stream}.${group.consumer}`, body)
  }
}

const own = (subject: string, body?: object): NatsMessage => ({
  account: "own",
  subject,
  payload: body === undefined ? "" : JSON.stringify(body)
})

/** The questions to one server, and to one Sentinel. */
import { Effect } from "effect"

import { askRefusals, askSetup, type IfGranted, noteRefusals } from "../../valkey/driver/askStatus.ts"
import type { ServerStatus } from "../../valkey/driver/ClusterSurvey.ts"
import { readRefusals, sentinelClient, voteCommand } from "../../valkey/driver/core/aclLog.ts"
import { failoverSettings, healthSettings } from "../../valkey/driver/core/healthSettings.ts"
import { leanAnswer } from "../../valkey/driver/core/infoFields.ts"
import { fieldsOf, formatAddress, listOf, readFields, readInfo, textOf } from "../../valkey/driver/core/replies.ts"
import { readServerInfo } from "../../valkey/driver/core/serverInfo.ts"
import type { Send } from "../../valkey/driver/ValkeyClient.ts"
import { helloChannel } from "./connections.ts"
import { toPromote, unknownCommandIn } from "./core/permissions.ts"
import type { Instance, SentinelStatus, Watch } from "./Survey.ts"

/**
 * With `isThorough`, it also reads what matters only in or after a failover: users, credentials and what the Sentinels
 * may do.
 */
export const askServer = Effect.fnUntraced(function* (send: Send, address: string, isThorough: boolean) {
  const { denied, ifGranted, refused } = noteRefusals(send, address)
  const [info, settings] = yield* Effect.all(
    [
      Effect.map(send(address, "INFO", "all"), textOf),
      ifGranted("CONFIG GET", ...ownSettings, ...healthSettings, ...(isThorough ? failoverSettings : []))
    ],
    { concurrency: "unbounded" }
  )
  const fields = readFields(info)
  const listeners = isThorough ? yield* countListeners(send, address, { fields }) : undefined
  const sentinelUser = isThorough && listeners !== 0 ? yield* askAboutPromotion(ifGranted) : undefined
  const refusals = yield* askRefusals(ifGranted, info, isThorough)
  const setup = yield* askSetup(ifGranted, info, settings, isThorough)
  const renamed = new Set(refused.flatMap(({ detail }) => unknownCommandIn(detail) ?? []))
  return leanAnswer<ServerStatus>({
    summary: readServerInfo(info),
    fields,
    ...setup,
    denied: denied(),
    ...(renamed.size > 0 && { renamed: [...renamed] }),
    ...refusals,
    ...(listeners !== undefined && { listeners }),
    ...(sentinelUser && { sentinelUser })
  })
})

const ownSettings = ["replica-priority", "replica-read-only"]

/** Finds the Sentinels' user, and tries the commands of a promotion for that user without running them. */
const askAboutPromotion = Effect.fnUntraced(function* (ifGranted: IfGranted) {
  const listeners = textOf(yield* ifGranted("CLIENT LIST", "TYPE", "pubsub"))
  const name = / name=sentinel-.* user=(\S+)/.exec(listeners)?.[1]
  const verdicts = yield* Effect.forEach(
    Object.values(toPromote),
    (command) => (name === undefined ? Effect.undefined : ifGranted("ACL DRYRUN", name, ...command.split(" "))),
    { concurrency: "unbounded" }
  )
  if (name !== undefined && verdicts.some((verdict) => verdict !== undefined))
    return { name, lacks: Object.keys(toPromote).filter((_, index) => (verdicts[index] ?? "OK") !== "OK") }
  // Without arguments the command cannot run, and its error tells any user whether it exists.
  return yield* Effect.as(ifGranted("SLAVEOF"), undefined)
})

/** How many clients of the server listen for Sentinels, as each Sentinel does; undefined if it does not tell. */
export const countListeners = (
  send: Send,
  address: string,
  { fields }: Pick<ServerStatus, "fields">
): Effect.Effect<number | undefined> =>
  fields["pubsub_channels"] === "0"
    ? Effect.succeed(0)
    : Effect.match(send(address, "PUBSUB NUMSUB", helloChannel), {
        onSuccess: (reply) => Number(listOf(reply)[1]),
        onFailure: () => undefined
      })

/** Finds the users of the other Sentinels, and tries a request for a vote for each without running it. */
const askAboutPeers = Effect.fnUntraced(function* (send: Send, address: string) {
  const { denied, ifGranted } = noteRefusals(send, address)
  const [clients, aclLog] = yield* Effect.all(
    [ifGranted("CLIENT LIST", "TYPE", "normal"), ifGranted("ACL LOG", "128")],
    { concurrency: 2 }
  )
  const names = textOf(clients)
    .split("\n")
    .flatMap((client) => (sentinelClient.test(client) ? (/ user=(\S+)/.exec(client)?.[1] ?? []) : []))
  const users = yield* Effect.forEach(new Set(names), (name) =>
    Effect.map(ifGranted("ACL DRYRUN", name, ...voteCommand.split("|"), "0", "0", "0", "*"), (verdict) =>
      verdict === undefined ? [] : [{ name, mayVote: verdict === "OK" }]
    )
  )
  return {
    ...(users.flat().length > 0 && { peerUsers: users.flat() }),
    ...(aclLog !== undefined && { refusals: readRefusals(aclLog, true) }),
    denied: denied()
  }
})

/** Asks about all the primaries that it watches. With `isThorough`, it also reads what the other Sentinels may do there. */
export const askSentinel = Effect.fnUntraced(function* (send: Send, address: string, isThorough: boolean = false) {
  const [info, id, primaries, peers] = yield* Effect.all(
    [
      Effect.map(send(address, "INFO"), textOf),
      send(address, "SENTINEL MYID"),
      send(address, "SENTINEL MASTERS"),
      isThorough ? askAboutPeers(send, address) : Effect.undefined
    ],
    { concurrency: "unbounded" }
  )
  const list = (command: string, name: string) =>
    Effect.map(send(address, command, name), (reply) => listOf(reply).map(readInstance))
  const watchOf = Effect.fnUntraced(function* (entry: unknown) {
    const fields = fieldsOf(entry)
    const name = textOf(fields.get("name"))
    const [replicas, sentinels] = yield* Effect.all(
      [list("SENTINEL REPLICAS", name), list("SENTINEL SENTINELS", name)],
      { concurrency: 2 }
    )
    return {
      name,
      primary: readInstance(entry),
      epoch: Number(fields.get("config-epoch")),
      quorum: Number(fields.get("quorum")),
      downAfterMillis: Number(fields.get("down-after-milliseconds")),
      replicas,
      // A Sentinel keeps the entry of a peer whose address another has taken, with port 0.
      sentinels: sentinels.filter((peer) => !peer.address.endsWith(":0"))
    } satisfies Watch
  })
  const { version, zone } = readServerInfo(info)
  return {
    id: textOf(id),
    runId: readInfo(info, "run_id") ?? "",
    version,
    ...(zone !== undefined && { zone }),
    ...peers,
    isTilted: readInfo(info, "sentinel_tilt") === "1",
    watches: yield* Effect.forEach(listOf(primaries), watchOf, { concurrency: "unbounded" })
  } satisfies SentinelStatus
})

/** Reads one entry of `SENTINEL MASTERS`, `REPLICAS` or `SENTINELS`. */
export const readInstance = (entry: unknown): Instance => {
  const fields = fieldsOf(entry)
  const priority = fields.get("slave-priority") ?? fields.get("replica-priority")
  return {
    address: formatAddress(textOf(fields.get("ip")), Number(fields.get("port"))),
    id: textOf(fields.get("runid")),
    flags: textOf(fields.get("flags")).split(","),
    ...(fields.has("s-down-time") && { downMillis: Number(fields.get("s-down-time")) }),
    ...(priority !== undefined && { priority: Number(priority) })
  }
}

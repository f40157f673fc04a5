/** Reads a cluster for its health: every server is asked, and one that is unreachable is a fact like any other. */
import { monotonicMillis } from "@coterie/membership"
import { refuseUnknown } from "@coterie/membership/internal/options"
import { Duration, Effect } from "effect"

import { askRefusals, askSetup, noteRefusals } from "./askStatus.ts"
import type { ClusterSurvey, Follower, ServerAnswer, SurveyedServer } from "./ClusterSurvey.ts"
import { linkAgeField } from "./core/clientList.ts"
import { ownNode } from "./core/clusterNodes.ts"
import { waitsBetweenElections } from "./core/facts/promotion.ts"
import { failoverSettings, healthSettings } from "./core/healthSettings.ts"
import { fieldsOf, listOf, readFields, textOf } from "./core/replies.ts"
import { secondAddressesIn, withSecondAnswer } from "./core/secondAddress.ts"
import { readServerInfo } from "./core/serverInfo.ts"
import { readSlotStats } from "./core/slotLoads.ts"
import { unlistedFollowers } from "./core/unlistedFollowers.ts"
import type { Cluster } from "./makeCluster.ts"
import { type Asked, askServer, askServers, ClusterUnreachable, type Listed } from "./readCluster.ts"
import { causeOf, withGreeting } from "./readGreeting.ts"
import { showsAgents } from "./showsAgents.ts"
import { type Send, ValkeyCommandFailed } from "./ValkeyClient.ts"
import type { ValkeySurvey } from "./ValkeySurvey.ts"

/** How long a server's second address may take to answer. */
const secondMillis = 1500

/** Uses the cluster's connections. `zones` keeps the last zone of each server. */
export const makeSurvey = (
  { options, send, service }: Cluster,
  zones = new Map<string, string | undefined>()
): ValkeySurvey["Service"] => ({
  showsAgents: (addresses) => showsAgents(send, addresses),
  take: Effect.fnUntraced(function* (timeout, wanted = {}) {
    yield* refuseUnknown("ValkeySurvey.take", ["countsKeys"], wanted)
    const { countsKeys = false } = wanted
    const deadline = (yield* monotonicMillis) + Duration.toMillis(timeout)
    const detail = `no answer within ${Duration.format(timeout)}`
    const inTime = <A, E>(effect: Effect.Effect<A, E>, late: () => E) =>
      Effect.flatMap(monotonicMillis, (now) =>
        Effect.timeoutOrElse(effect, { duration: deadline - now, orElse: () => Effect.fail(late()) })
      )
    const ask = ({ address, id }: Listed & { readonly address: string }) =>
      inTime(
        askHealth(send, address, id, countsKeys).pipe(Effect.catch(withGreeting)),
        () => new ValkeyCommandFailed({ address, command: "INFO", isRefusal: false, detail })
      )
    const shards = yield* inTime(service.shards, () => new ClusterUnreachable({ detail }))
    const listed = shards.flatMap(({ servers = [] }) => servers)
    const [first = ""] = options().nodes
    const [asked, entry] = yield* Effect.all(
      [
        askServers(listed, ask, ({ nodes }) => nodes.filter(({ flags }) => !flags.includes("handshake"))),
        listed.some(({ address }) => address === first)
          ? Effect.undefined
          : Effect.match(ask({ address: first, id: "" }), {
              onSuccess: (answer) => ({ address: first, answer }),
              onFailure: () => undefined
            })
      ],
      { concurrency: 2 }
    )
    for (const { answer, id } of asked) if (answer !== undefined) zones.set(id, answer.summary.zone)
    const found = [...asked, ...forgotten(entry, asked)].map((one) => surveyed(one, zones.get(one.id)))
    const hasTime = deadline - (yield* monotonicMillis) > secondMillis
    const secondAddresses = secondAddressesIn([...found, entry].flatMap((one) => one?.answer ?? []))
    const askAt = (address: string) =>
      Effect.orElseSucceed(Effect.timeout(ask({ address, id: "" }), secondMillis), () => undefined)
    const askAgain = Effect.fnUntraced(function* (listedServer: SurveyedServer) {
      let server = listedServer
      for (const address of secondAddresses(server)) {
        const second = yield* askAt(address)
        // With little time left, a missing response proves nothing.
        if (hasTime || second !== undefined) server = withSecondAnswer(server, address, second)
      }
      const isKnownThere = server.answer !== undefined || secondAddresses(server).includes(first)
      return entry?.answer.id === server.id && isKnownThere ? withSecondAnswer(server, first, entry.answer) : server
    })
    const [servers, followers] = yield* Effect.all(
      [Effect.forEach(found, askAgain, { concurrency: "unbounded" }), findFollowers(found, askAt)],
      { concurrency: 2 }
    )
    return { shards, servers, followers, entry }
  })
})

/** A server that was forgotten still lists the others, but they don't list it. */
const forgotten = (entry: ClusterSurvey["entry"], asked: ReadonlyArray<Asked<ServerAnswer>>) =>
  entry !== undefined &&
  !asked.some(({ id }) => id === entry.answer.id) &&
  entry.answer.nodes.some((node) => asked.some(({ id }) => id === node.id))
    ? [{ id: entry.answer.id, ...entry }]
    : []

/** An unreachable server may be among them. */
const findFollowers = (
  servers: ReadonlyArray<SurveyedServer>,
  askAt: (address: string) => Effect.Effect<ServerAnswer | undefined>
): Effect.Effect<ReadonlyArray<Follower>> =>
  servers.every(({ answer }) => answer !== undefined)
    ? Effect.succeed(unlistedFollowers(servers))
    : Effect.forEach(
        unlistedFollowers(servers),
        (follower) => Effect.map(askAt(follower.address), (answer) => ({ ...follower, id: answer?.id })),
        { concurrency: "unbounded" }
      )

const surveyed = ({ failure, ...server }: Asked<ServerAnswer>, zone: string | undefined): SurveyedServer => ({
  ...server,
  zone,
  failure: failure && { cause: causeOf(failure), detail: failure.detail, isRefusal: failure.isRefusal }
})

/** Whether it is a replica whose next election depends on the age of its link, which its `INFO` does not show. */
const lacksLinkAge = (info: string): boolean => {
  const { isReplicating, version } = readServerInfo(info)
  return isReplicating === true && waitsBetweenElections(version) && !info.includes("master_link_up_since_seconds:")
}

/** `id` stands in while the server cannot tell its own. */
const askHealth = Effect.fnUntraced(function* (send: Send, address: string, id: string, countsKeys: boolean) {
  const { denied, ifGranted } = noteRefusals(send, address)
  const [{ info, ...view }, clusterInfo, settings] = yield* Effect.all(
    [
      askServer(send, address, "default", "commandstats").pipe(
        // While it loads its data, Redis answers INFO but not CLUSTER NODES.
        Effect.catchIf(
          ({ detail }) => detail.startsWith("LOADING"),
          () => Effect.map(send(address, "INFO"), (reply) => ({ id, info: textOf(reply), nodes: [] }))
        )
      ),
      ifGranted("CLUSTER INFO"),
      ifGranted("CONFIG GET", ...healthSettings, ...(countsKeys ? failoverSettings : []))
    ],
    { concurrency: "unbounded" }
  )
  const isWaiting = view.nodes.some(({ isConnected, pingSentAt }) => !isConnected || pingSentAt > 0)
  const links = listOf(isWaiting ? yield* ifGranted("CLUSTER LINKS") : []).map(fieldsOf)
  const summary = readServerInfo(info)
  const link = countsKeys && lacksLinkAge(info) ? yield* ifGranted("CLIENT LIST", "TYPE", "master") : undefined
  const isCounted = countsKeys && summary.keys > 0 && ownNode(view.nodes)?.flags.includes("master") === true
  const keys = Effect.map(send(address, "INFO", "keyspace"), (reply) => readServerInfo(textOf(reply)).keys)
  // Sent together, so that few writes come between them.
  const [before = 0, stats, after = 0] = isCounted
    ? yield* Effect.all([keys, ifGranted("CLUSTER SLOT-STATS", "SLOTSRANGE", "0", "16383"), keys], {
        concurrency: 3
      })
    : []
  const served = [...readSlotStats(stats).values()].reduce((sum, slot) => sum + slot.keys, 0)
  return {
    ...view,
    ...(stats !== undefined && { hiddenKeys: Math.max(0, Math.min(before, after) - served) }),
    ...(yield* askSetup(ifGranted, info, settings, countsKeys)),
    ...(yield* askRefusals(ifGranted, info, countsKeys)),
    linksFrom: links.filter((link) => link.get("direction") === "from").map((link) => textOf(link.get("node"))),
    summary,
    fields: { ...readFields(`${info}\n${textOf(clusterInfo)}`), ...linkAgeField(textOf(link)) },
    denied: denied()
  } satisfies ServerAnswer
})

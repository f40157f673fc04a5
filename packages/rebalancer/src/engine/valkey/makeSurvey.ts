/** Reads a cluster for its health: every server is asked, and one that is silent is a fact like any other. */
import { type SilenceCause, silenceOf } from "@coterie/election"
import { Clock, Duration, Effect } from "effect"

import { fieldsOf, listOf, readFields, textOf } from "./core/replies.ts"
import { readServerInfo } from "./core/serverInfo.ts"
import type { Cluster } from "./makeCluster.ts"
import { type Asked, askServer, askServers, ClusterUnreachable, type Listed } from "./readCluster.ts"
import { withGreeting } from "./readGreeting.ts"
import { type Send, ValkeyCommandFailed } from "./ValkeyClient.ts"
import type { ServerAnswer, SurveyedServer, ValkeySurvey } from "./ValkeySurvey.ts"

const settingNames = [
  "client-output-buffer-limit",
  "cluster-node-timeout",
  "min-replicas-to-write",
  "save",
  "stop-writes-on-bgsave-error"
]

/** Uses the cluster's connections. `zones` keeps the last zone of each server. */
export const makeSurvey = (
  { options, send, service }: Cluster,
  zones = new Map<string, string | undefined>()
): ValkeySurvey["Service"] => ({
  take: Effect.fnUntraced(function* (timeout) {
    const deadline = (yield* Clock.currentTimeMillis) + Duration.toMillis(timeout)
    const detail = `no answer within ${Duration.format(timeout)}`
    const inTime = <A, E>(effect: Effect.Effect<A, E>, late: () => E) =>
      Effect.flatMap(Clock.currentTimeMillis, (now) =>
        Effect.timeoutOrElse(effect, { duration: deadline - now, orElse: () => Effect.fail(late()) })
      )
    const ask = ({ address, id }: Listed & { readonly address: string }) =>
      inTime(
        askHealth(send, address, id).pipe(Effect.catch(withGreeting)),
        () => new ValkeyCommandFailed({ address, command: "INFO", isRefusal: false, detail })
      )
    const shards = yield* inTime(service.shards, () => new ClusterUnreachable({ detail }))
    const listed = shards.flatMap(({ servers = [] }) => servers)
    const [first = ""] = options().nodes
    const [servers, entry] = yield* Effect.all(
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
    for (const { answer, id } of servers) if (answer !== undefined) zones.set(id, answer.summary.zone)
    return { shards, servers: servers.map((server) => surveyed(server, zones.get(server.id))), entry }
  })
})

const surveyed = ({ failure, ...server }: Asked<ServerAnswer>, zone: string | undefined): SurveyedServer => ({
  ...server,
  zone,
  failure: failure && { cause: causeOf(failure), detail: failure.detail, isRefusal: failure.isRefusal }
})

const causeOf = ({ detail, isRefusal }: ValkeyCommandFailed): SilenceCause => {
  if (/^(NOAUTH|NOPERM|WRONGPASS|ERR AUTH)\b/.test(detail)) return "login"
  if (detail.includes("cluster support disabled")) return "otherCluster"
  return isRefusal ? "unknown" : silenceOf(detail).cause
}

/** `id` stands in while the server cannot tell its own. */
const askHealth = Effect.fnUntraced(function* (send: Send, address: string, id: string) {
  const ifGranted = (command: string, ...words: ReadonlyArray<string>) =>
    Effect.catchIf(
      send(address, command, ...words),
      ({ isRefusal }) => isRefusal,
      () => Effect.undefined
    )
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
      ifGranted("CONFIG GET", ...settingNames)
    ],
    { concurrency: "unbounded" }
  )
  const isWaiting = view.nodes.some(({ isConnected, pingSentAt }) => !isConnected || pingSentAt > 0)
  const links = listOf(isWaiting ? yield* ifGranted("CLUSTER LINKS") : []).map(fieldsOf)
  return {
    ...view,
    linksFrom: links
      .filter((link) => link.get("direction") === "from")
      .map((link) => textOf(link.get("node"))),
    summary: readServerInfo(info),
    fields: readFields(`${info}\n${textOf(clusterInfo)}`),
    settings:
      settings === undefined
        ? undefined
        : Object.fromEntries([...fieldsOf(settings)].map(([name, value]) => [name, textOf(value)]))
  } satisfies ServerAnswer
})

/** The drivers of NATS. */
import { ConsensusGroups } from "@coterie/election"
import { plural } from "@coterie/election/rules"
import { Context, Duration, Effect, Layer, Redacted } from "effect"

import type { Login } from "../../config/sections/engineKeys.ts"
import { readNamed, readTls, refuseUnread, userOf } from "../credentials.ts"
import { engineProblemOf, type EngineSession } from "../EngineSession.ts"
import type { NatsConfig } from "./config.ts"
import { layerNats, natsShowsAgents } from "./driver/nats.ts"

const optionsOf = Effect.fnUntraced(function* (engine: NatsConfig, key: string) {
  const { consumers, servers, system, tls, url } = engine
  const auth = yield* loginOf(engine, key)
  const systemAuth = system && (yield* loginOf(system, `${key}.system`))
  return {
    url,
    ...(servers === undefined ? {} : { servers }),
    ...(consumers === undefined ? {} : { consumers }),
    ...(auth === undefined ? {} : { auth }),
    ...(systemAuth === undefined ? {} : { system: systemAuth }),
    ...(tls === undefined ? {} : { tls: yield* readTls(tls, key) })
  }
})

const loginOf = Effect.fnUntraced(function* (login: Login, key: string) {
  const { credentials_file, token } = login
  yield* refuseUnread(login, "token", key)
  if (token !== undefined) return { token }
  return credentials_file === undefined
    ? yield* userOf(login, key)
    : { credentials: Redacted.make(yield* readNamed(credentials_file, `${key}.credentials_file`)) }
})

/** A server without a name goes by its id, which is new at each start. */
const serverId = /^N[A-Z2-7]{55}$/

export const open = Effect.fnUntraced(function* (engine: NatsConfig, key: string) {
  const options = yield* optionsOf(engine, key)
  const groups = Context.get(yield* Layer.build(layerNats(options)), ConsensusGroups)
  // NATS lists its servers whatever the group, and also while JetStream has no quorum.
  const urls = Effect.suspend(() => groups.clientUrls?.("meta") ?? Effect.succeed(new Map<string, string>()))
  const nodes = Effect.mapBoth(urls, {
    onFailure: engineProblemOf,
    onSuccess: (found) => ({
      nodes: [...found].map(([name, url]) => ({ name, url })),
      notes:
        engine.system === undefined
          ? [
              `without the system account, init sees only the ${plural(found.size, "server")} that it can reach now; make sure that none is missing`
            ]
          : []
    })
  })
  const restartObstacle = Effect.map(
    Effect.orElseSucceed(urls, () => new Map<string, string>()),
    (found) => {
      const [, url] = [...found].find(([name]) => serverId.test(name)) ?? []
      return url === undefined
        ? undefined
        : `the server at ${url} has no server_name, so it would return under another name; give it one`
    }
  )
  // The connections of this process have the same name as an agent's.
  const showsAgents = () => Effect.suspend(() => natsShowsAgents(options, Duration.seconds(process.uptime())))
  // JetStream takes 4 s to list its streams while one of them has no leader.
  return {
    groups,
    nodes,
    restartObstacle,
    showsAgents,
    inspectTimeout: Duration.seconds(5)
  } satisfies EngineSession
})

/** The driver that changes its members. */
export const members = Effect.fnUntraced(function* (engine: NatsConfig, key: string) {
  const { layerNatsMembers } = yield* Effect.promise(() => import("./driver/members.ts"))
  return layerNatsMembers(yield* optionsOf(engine, key))
})

/** The drivers of the engines that `backend` or `backends` name. */
import { combineGroups, type ConsensusGroups } from "@coterie/election"
import { NodeFileSystem } from "@effect/platform-node"
import { Effect, Layer, Redacted } from "effect"

import type { AgentConfig } from "../../AgentConfig.ts"
import { AgentFailed } from "../../AgentFailed.ts"
import { type Engine, type EngineAt, enginesOf, type Login } from "../../config/backendSchema.ts"
import { readArmoured } from "../../config/readArmoured.ts"

/** The name of the group when `url` names the only one. */
const onlyGroup = "default"

/** The groups of all engines, or undefined when the agent looks after none; with several, ids begin with the engine's name. */
export const engineGroups = (
  config: Pick<AgentConfig, "backend" | "backends">
): Layer.Layer<ConsensusGroups, AgentFailed> | undefined => {
  const engines = enginesOf(config).filter(({ engine }) => engine.kind !== "none" && engine.kind !== "valkey")
  const [only, ...others] = engines
  if (only === undefined) return undefined
  if (others.length === 0) return driver(only)
  return combineGroups(
    Object.fromEntries(
      engines.map((at) => ["name" in at.engine ? at.engine.name : at.engine.kind, driver(at)])
    )
  )
}

const driver = ({ engine, path }: EngineAt): Layer.Layer<ConsensusGroups, AgentFailed> => {
  const key = path.join(".")
  switch (engine.kind) {
    case "none":
    case "valkey":
      return failed(key, "has no groups with leaders")
    case "rqlite":
      return loaded(
        () => import("@coterie/election/engine/rqlite"),
        rqliteOptions(engine, key),
        ({ layerRqlite }, options) => layerRqlite(options)
      )
    case "etcd":
      return loaded(
        () => import("@coterie/election/engine/etcd"),
        groupOptions(engine, key),
        ({ layerEtcd }, options) => layerEtcd(options)
      )
    case "nats":
      return loaded(
        () => import("@coterie/election/engine/nats"),
        natsOptions(engine, key),
        ({ layerNats }, options) => layerNats(options)
      )
  }
}

/** Only the drivers in use are loaded: each costs memory. */
const loaded = <Module, Options>(
  load: () => Promise<Module>,
  options: Effect.Effect<Options, AgentFailed>,
  make: (module: Module, options: Options) => Layer.Layer<ConsensusGroups>
) => Layer.unwrap(Effect.zipWith(Effect.promise(load), options, make))

const failed = (key: string, detail: string) => Layer.effectContext(new AgentFailed({ key, detail }))

const groupOptions = Effect.fnUntraced(function* (engine: Engine<"rqlite" | "etcd">, key: string) {
  const { groups, tls, url } = engine
  const user = yield* userOf(engine, key)
  return {
    groups: url === undefined ? (groups ?? []) : [{ name: onlyGroup, url }],
    ...(user === undefined ? {} : { auth: user }),
    ...(tls === undefined ? {} : { tls: yield* readTls(tls, key) })
  }
})

const rqliteOptions = Effect.fnUntraced(function* (engine: Engine<"rqlite">, key: string) {
  const { dataFolder } = engine
  return {
    ...(yield* groupOptions(engine, key)),
    ...(dataFolder === undefined ? {} : { discovery: { folder: dataFolder } })
  }
})

const natsOptions = Effect.fnUntraced(function* (engine: Engine<"nats">, key: string) {
  const { consumers, servers, system, tls, url } = engine
  const auth = yield* natsLogin(engine, key)
  const systemAuth = system && (yield* natsLogin(system, `${key}.system`))
  return {
    url,
    ...(servers === undefined ? {} : { servers }),
    ...(consumers === undefined ? {} : { consumers }),
    ...(auth === undefined ? {} : { auth }),
    ...(systemAuth === undefined ? {} : { system: systemAuth }),
    ...(tls === undefined ? {} : { tls: yield* readTls(tls, key) })
  }
})

const natsLogin = Effect.fnUntraced(function* (login: Login, key: string) {
  const { credentials_file, token } = login
  yield* refuseUnread(login, "token", key)
  if (token !== undefined) return { token }
  return credentials_file === undefined
    ? yield* userOf(login, key)
    : { credentials: Redacted.make(yield* readNamed(credentials_file, `${key}.credentials_file`)) }
})

/** Fails with `AgentFailed` when the password is in a file that nobody has read. */
export const userOf = Effect.fnUntraced(function* (login: Login, key: string) {
  const { password, username } = login
  yield* refuseUnread(login, "password", key)
  return username === undefined || password === undefined ? undefined : { username, password }
})

/** `loadConfig` reads these files; a configuration that was made in code has the secret itself. */
const refuseUnread = (login: Login, secret: "password" | "token", key: string) =>
  login[`${secret}_file`] !== undefined && login[secret] === undefined
    ? Effect.fail(
        new AgentFailed({
          key: `${key}.${secret}_file`,
          detail: `is read by loadConfig only; give ${secret} in code`
        })
      )
    : Effect.void

/** TLS towards an engine, with its files read. Fails with `AgentFailed`. */
export const readTls = Effect.fnUntraced(function* (
  { ca, cert, key: clientKey, verify }: NonNullable<Engine["tls"]>,
  key: string
) {
  return {
    rejectUnauthorized: verify,
    ...(ca === undefined ? {} : { ca: yield* readNamed(ca, `${key}.tls.ca`) }),
    ...(cert === undefined ? {} : { cert: yield* readNamed(cert, `${key}.tls.cert`) }),
    ...(clientKey === undefined ? {} : { key: Redacted.make(yield* readNamed(clientKey, `${key}.tls.key`)) })
  }
})

/** `loadConfig` has looked at these files; a configuration that was made in code names them here first. */
const readNamed = (file: string, key: string) =>
  readArmoured(file).pipe(
    Effect.mapError((detail) => new AgentFailed({ key, detail: `${file} ${detail}` })),
    Effect.provide(NodeFileSystem.layer)
  )

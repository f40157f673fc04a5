/**
 * What applies where the flags give nothing: the engines of a configuration, or else the variables of the engines' own
 * tools.
 */
import { resolve } from "node:path"

import { listed } from "@coterie/election/rules"
import { Effect, Predicate, Redacted, Struct } from "effect"

import { CliFailure, exitCode } from "../../cli/exit.ts"
import { environment } from "../../cli/process/environment.ts"
import { type Engine, enginesOf } from "../../config/sections/backendSchema.ts"
import type { Access } from "../../engines/EngineAddress.ts"
import type { Feature } from "../../Feature.ts"
import { type FindableKind, splitAddresses } from "./core/target.ts"
import { type SetVariables, setVariables } from "./core/variables.ts"

/** A value, and the file or the variables that it comes from. */
export interface Sourced<A> {
  readonly value: A
  readonly source: string
}

/** The defaults for one kind of engine. They never apply to a server of another kind. */
export interface Defaults {
  readonly kind: FindableKind
  readonly addresses: Sourced<ReadonlyArray<string>> | undefined
  readonly login: Sourced<Omit<Access, "tls">> | undefined
  readonly tls: Sourced<NonNullable<Access["tls"]>> | undefined
}

/** The files that the variables name are not read yet: a stale one must not stop the check of another engine. */
export const fromVariables = (kinds: ReadonlyArray<FindableKind>): ReadonlyArray<Defaults> =>
  kinds.map((kind) => {
    const set = setVariables(kind.address.variables ?? {}, environment)
    const { ca, cert, credentials_file, key, password, token, url, username } = set
    return {
      kind,
      addresses: sourced(splitAddresses(url?.value ?? ""), [url]),
      login: sourced(
        {
          ...(username && { username: username.value }),
          ...(password && { password: Redacted.make(password.value) }),
          ...(token && { token: Redacted.make(token.value) }),
          ...(credentials_file && { credentials_file: resolve(credentials_file.value) })
        },
        [username, password, token, credentials_file]
      ),
      tls: sourced(
        {
          verify: true,
          ...(ca && { ca: resolve(ca.value) }),
          ...(cert && { cert: resolve(cert.value) }),
          ...(key && { key: resolve(key.value) })
        },
        [ca, cert, key]
      )
    }
  })

const sourced = <A>(value: A, variables: ReadonlyArray<SetVariables["url"]>): Sourced<A> | undefined => {
  const names = new Set(variables.flatMap((variable) => variable?.name ?? []))
  return names.size === 0 ? undefined : { value, source: listed([...names]) }
}

/** The configuration, as the agent would read it. Fails with all its mistakes. */
export const readConfigFile = Effect.fnUntraced(function* (features: ReadonlyArray<Feature>, file: string) {
  const [{ configSchema }, { readConfig }] = yield* Effect.promise(() =>
    Promise.all([import("../../runtime/configSchema.ts"), import("../../config/loadConfig.ts")])
  )
  const { config } = yield* Effect.mapError(
    readConfig(configSchema(features), { file, environment }),
    ({ problems }) => new CliFailure({ code: exitCode.config, detail: problems.join("\n") })
  )
  return config
})

type Section = Engine & Access & { readonly url?: unknown; readonly servers?: unknown }

/** One entry for each engine of the configuration. */
export const fromConfig = (
  kinds: ReadonlyArray<FindableKind>,
  config: Parameters<typeof enginesOf>[0],
  source: string
): ReadonlyArray<Defaults> =>
  enginesOf(config).flatMap(({ engine }: { readonly engine: Section }) => {
    const kind = kinds.find(({ name }) => name === engine.kind)
    if (kind === undefined) return []
    const urls = [engine.url, engine.servers].flat().filter(Predicate.isString)
    const login = Struct.pick(engine, [...loginKeys, "system"])
    return {
      kind,
      addresses: urls.length === 0 ? undefined : { value: urls, source },
      login: Object.keys(login).length === 0 ? undefined : { value: login, source },
      tls: engine.tls && { value: engine.tls, source }
    }
  })

const loginKeys = ["username", "password", "password_file", "token", "token_file", "credentials_file"] as const

/** From the command line to the addresses at which an engine may answer. It contacts nothing. */
import { resolve } from "node:path"

import { listed } from "@coterie/election/rules"
import { Effect, Option, Redacted } from "effect"

import { usageError } from "../../cli/exit.ts"
import { CaFile } from "../../cli/options.ts"
import { note } from "../../cli/print/output.ts"
import { builtInEngines } from "../../engines/builtIn.ts"
import type { EngineKind } from "../../engines/EngineKind.ts"
import { engineKindsOf } from "../../engines/Engines.ts"
import type { Feature } from "../../Feature.ts"
import {
  type FindableKind,
  findableKinds,
  isSocket,
  parseTarget,
  splitAddresses,
  type Target,
  unfindable
} from "./core/target.ts"
import type { AddressFlags, LoginFlags } from "./flags.ts"
import { type Defaults, fromConfig, fromVariables, readConfigFile } from "./readDefaults.ts"

/** The members to try, and how to log in. */
export interface Endpoints {
  readonly kinds: ReadonlyArray<FindableKind>
  /** Ends a sentence about a server that was not recognized. */
  readonly unfindable: string
  readonly targets: readonly [Target, ...Array<Target>]
  /** The file or the variable that gave the addresses, if the command line gave none. */
  readonly source: string | undefined
  readonly flags: LoginFlags
  readonly defaults: ReadonlyArray<Defaults>
}

/** The built-in engines and those of the features, by their `backend.kind`. */
export const allKinds = (features: ReadonlyArray<Feature>): Readonly<Record<string, EngineKind>> => ({
  ...builtInEngines,
  ...engineKindsOf(features)
})

/** Each address may be a list with commas. Also gives the configuration, if `config` names one. */
export const readEndpoints = Effect.fnUntraced(function* (
  features: ReadonlyArray<Feature>,
  flags: Omit<AddressFlags, "endpoint" | "urls"> & Partial<AddressFlags>
) {
  const all = allKinds(features)
  const kinds = findableKinds(all)
  const file = Option.getOrUndefined(flags.config)
  const config = file === undefined ? undefined : yield* readConfigFile(features, file)
  const defaults = config === undefined ? fromVariables(kinds) : fromConfig(kinds, config, file ?? "")
  const addresses = yield* givenAddresses(flags, defaults)
  const chosen = addresses.length > 0 ? undefined : yield* onlyWithAddresses(defaults, file)
  const source = chosen?.addresses?.source
  const [first, ...others] = yield* Effect.forEach(
    chosen?.addresses?.value ?? addresses.flatMap(splitAddresses),
    (text) => {
      const target = parseTarget(text, kinds)
      return typeof target === "string"
        ? Effect.fail(usageError(`${source === undefined ? "" : `${source}: `}${target}${unfindable(all)}`))
        : Effect.succeed(isSocket(target) ? { ...target, address: resolve(target.address) } : target)
    }
  )
  if (first === undefined) return yield* usageError(noAddress)
  // Not an error, and not the engine's CA either: a wrapper may pass the flag to every command.
  if (Option.isSome(yield* CaFile) && Option.isNone(flags.tlsCa))
    yield* note("coterie: --ca-file applies only to agents; name the engine's CA with --tls-ca")
  const shared = { kinds, unfindable: unfindable(all), source, flags }
  const endpoints: Endpoints =
    chosen === undefined
      ? { ...shared, targets: [first, ...others], defaults: closestFirst(defaults, first) }
      : {
          ...shared,
          targets: [withoutLogin(first), ...others.map(withoutLogin)],
          defaults: [withLoginOf(first, chosen)]
        }
  return { endpoints, config }
})

/** `--endpoint` counts only if nothing else gives an address, because a wrapper may pass an agent's to every command. */
const givenAddresses = (
  { addresses, endpoint = [], urls = [] }: Pick<AddressFlags, "addresses"> & Partial<AddressFlags>,
  defaults: ReadonlyArray<Defaults>
): Effect.Effect<ReadonlyArray<string>> => {
  const given = [...urls, ...addresses]
  if (endpoint.length === 0) return Effect.succeed(given)
  return given.length === 0 && defaults.every((one) => one.addresses === undefined)
    ? Effect.succeed(endpoint)
    : Effect.as(note("coterie: ignoring --endpoint, which is for agents; --engine names the engine"), given)
}

const noAddress = "give the address of a member, as in --engine 10.0.0.1:2379"

const onlyWithAddresses = (defaults: ReadonlyArray<Defaults>, file: string | undefined) => {
  const found = defaults.filter(({ addresses }) => addresses !== undefined)
  if (found.length === 1) return Effect.succeed(found[0])
  if (file !== undefined)
    return Effect.fail(
      usageError(
        found.length === 0
          ? `${file} has no engine with a url; ${noAddress}; on a platform, coterie status checks all groups`
          : `${file} has more than one engine with a url; ${noAddress}`
      )
    )
  const names = found.flatMap(({ addresses }) => addresses?.source ?? [])
  return Effect.fail(
    usageError(found.length === 0 ? `${noAddress}, or -c FILE` : `${listed(names)} are set; ${noAddress}`)
  )
}

/** A configuration may have several engines of one kind. */
const closestFirst = (defaults: ReadonlyArray<Defaults>, { address }: Target): ReadonlyArray<Defaults> => {
  const isThere = ({ addresses }: Defaults) =>
    Number(addresses?.value.some((url) => url.endsWith(`/${address}`)) === true)
  return defaults.toSorted((a, b) => isThere(b) - isThere(a))
}

/** A login in the URL of a variable is a default too. */
const withLoginOf = ({ password, username }: Target, defaults: Defaults): Defaults => {
  if ((username ?? password) === undefined) return defaults
  const value = {
    ...(username !== undefined && { username }),
    ...(password !== undefined && { password: Redacted.make(password) })
  }
  return { ...defaults, login: { value, source: defaults.addresses?.source ?? "" } }
}

const withoutLogin = (target: Target): Target => ({ ...target, username: undefined, password: undefined })

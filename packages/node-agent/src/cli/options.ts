/** The common flags. Every command accepts them, before or after its name, and its help lists those that it uses. */
import { Config, Effect, Schema } from "effect"
import { Flag, GlobalFlag } from "effect/cli"

import { AgentUrl, durationBetween } from "../config/configValues.ts"
import { onOff } from "./onOff.ts"

const endpointDefault = "127.0.0.1:7480"
/** Longer than an agent takes whose engine hangs. */
const timeoutDefault = "10s"

/** A text without any address is kept, so that the error can quote it. */
const splitList = (text: string): ReadonlyArray<string> => {
  const entries = text
    .split(",")
    .map((entry) => entry.trim())
    .filter((entry) => entry !== "")
  return entries.length === 0 ? [text] : [...new Set(entries)]
}

/** The addresses of the agents' `api.ops`, in the order in which they are tried. */
export const Endpoint = GlobalFlag.Setting("endpoint")({
  flag: Flag.String("endpoint").pipe(
    Flag.withMetavar("HOST:PORT"),
    Flag.withDescription(
      `Address or URL of the agent's API, or several with commas (env COTERIE_ENDPOINT; default ${endpointDefault})`
    ),
    Flag.withFallbackConfig(Config.String("COTERIE_ENDPOINT")),
    Flag.withDefault(`http://${endpointDefault}`),
    Flag.map(splitList),
    Flag.withSchema(Schema.Array(AgentUrl))
  )
})

/** For a command about the agent that receives it, which must not fail over to another one. */
export const atFirstEndpoint = Effect.updateService(Endpoint, (endpoints) => endpoints.slice(0, 1))

/** JSON instead of tables. */
export const Json = GlobalFlag.Setting("json")({
  flag: onOff("json", "Print the result or the error as JSON")
})

/** Maximum time to wait for a response. */
export const Timeout = GlobalFlag.Setting("timeout")({
  flag: Flag.String("timeout").pipe(
    Flag.withMetavar("DURATION"),
    Flag.withDescription(`Maximum time to wait for a response, such as 500ms or 5s (default ${timeoutDefault})`),
    Flag.withDefault(timeoutDefault),
    Flag.withSchema(durationBetween("1ms", "1h"))
  )
})

/** No colours, whatever the terminal can do. */
export const NoColor = GlobalFlag.Setting("no-color")({
  flag: onOff("no-color", "Print without colours (env NO_COLOR)")
})

/** Why a change is made. */
export const Reason = GlobalFlag.Setting("reason")({
  flag: Flag.String("reason").pipe(
    Flag.withMetavar("TEXT"),
    Flag.withDescription("Reason for the change; the agent writes it to its audit log"),
    Flag.optional
  )
})

/** File with a token of the API. */
export const TokenFile = GlobalFlag.Setting("token-file")({
  flag: Flag.String("token-file").pipe(
    Flag.withMetavar("FILE"),
    Flag.withDescription("File with your token (env COTERIE_TOKEN_FILE; or the token itself in COTERIE_TOKEN)"),
    Flag.withFallbackConfig(Config.String("COTERIE_TOKEN_FILE")),
    Flag.optional
  )
})

/**
 * File with the CA of the API's certificate. `httpClient` reads `COTERIE_CA_FILE`, so that commands without an agent
 * warn only of the flag.
 */
export const CaFile = GlobalFlag.Setting("ca-file")({
  flag: Flag.String("ca-file").pipe(
    Flag.withMetavar("FILE"),
    Flag.withDescription("PEM file of the CA that signed the agent's certificate (env COTERIE_CA_FILE)"),
    Flag.optional
  )
})

/** All of them. */
export const globalOptions = [Endpoint, Json, Timeout, NoColor, Reason, TokenFile, CaFile] as const

/** The name of a common flag. */
export type CommonFlag = "ca-file" | "endpoint" | "json" | "no-color" | "reason" | "timeout" | "token-file"

/** The common flags of a command that asks an engine or a store. */
export const directFlags: ReadonlyArray<CommonFlag> = ["json", "no-color", "timeout"]

/** The common flags of a command that reads from an agent. */
export const readFlags: ReadonlyArray<CommonFlag> = [...directFlags, "ca-file", "endpoint", "token-file"]

/** The common flags of a command that changes something through an agent. */
export const changeFlags: ReadonlyArray<CommonFlag> = [...readFlags, "reason"]

/** The flags of Effect's own that the program offers. */
export const builtIns = [GlobalFlag.Help, GlobalFlag.Version] as const

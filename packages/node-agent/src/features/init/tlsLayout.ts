/** The files of `init --platform`: a CA, a client certificate, and a directory for each machine. */
import { join } from "node:path"

import { listed, shellLine } from "@coterie/election/rules"
import { Effect } from "effect"

import { newCa, newPair } from "./cert/issue.ts"
import { holderNamed } from "./cert/x509.ts"
import type { AgentPlace } from "./core/agentPlaces.ts"
import { machineFiles, startLines } from "./machineDirectory.ts"
import { configFile, homeOf, usualHome } from "./machinePaths.ts"
import { type Platform, platformText } from "./platformText.ts"
import type { NewFile } from "./writeAll.ts"

/** Every machine gets the `common` files, whose paths are relative. */
export const tlsLayout = Effect.fnUntraced(function* (
  folder: string,
  platform: Platform,
  common: ReadonlyArray<NewFile>
) {
  const ca = yield* newCa(folder, true)
  const machines = yield* Effect.forEach(platform.places, (place) => {
    const text = platformText(movedTo(platform, homeOf(folder, place)), place)
    return machineFiles(folder, ca, place, [{ path: configFile, text }, ...common])
  })
  return [...ca.files, ...(yield* newPair(ca, holderNamed("client"), join(folder, "client"))), ...machines.flat()]
})

const movedTo = (platform: Platform, home: string): Platform => {
  const move = (text: string) => text.replace(`${usualHome}/`, () => `${home}/`)
  const { flags, tls } = platform
  return {
    ...platform,
    flags: flags.map(move),
    tls: tls && { ca: move(tls.ca), cert: move(tls.cert), key: move(tls.key) }
  }
}

export const describeTlsLayout = (
  folder: string,
  places: ReadonlyArray<AgentPlace>,
  tokenFile: string
): ReadonlyArray<string> => {
  const endpoints = places.map(({ apiPort, host }) => `https://${host}:${apiPort}`).join(",")
  return [
    `wrote a CA, a client certificate, ${tokenFile}, and the directories ${listed(places.map(({ id }) => join(folder, id)))}`,
    "",
    "Start the agent of each machine:",
    ...places.flatMap((place) => startLines(folder, place)),
    `Keep ${join(folder, "ca.key")}, ${join(folder, "client.key")} and ${tokenFile} to yourself. Then create a group:`,
    `  ${shellLine(["export", `COTERIE_ENDPOINT=${endpoints}`, `COTERIE_CA_FILE=${join(folder, "ca.pem")}`, `COTERIE_TOKEN_FILE=${tokenFile}`])}`,
    "  coterie group create NAME"
  ]
}

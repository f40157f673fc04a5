/** The questions that any server gets, whether it is in a cluster or not. */
import { Effect } from "effect"

import { askUsers } from "./askUsers.ts"
import { hasRefused, readRefusals } from "./core/aclLog.ts"
import { readAllSettings } from "./core/allSettings.ts"
import { readEquipment } from "./core/equipment.ts"
import { readHealthSettings } from "./core/healthSettings.ts"
import type { Send, ValkeyCommandFailed } from "./ValkeyClient.ts"

/** Gives undefined for a command that the server refuses. */
export type IfGranted = (
  command: string,
  ...words: ReadonlyArray<string>
) => Effect.Effect<unknown, ValkeyCommandFailed>

/** `refused` collects what `ifGranted` was refused, and `denied` names the commands that lacked a permission. */
export const noteRefusals = (send: Send, address: string) => {
  const refused: Array<Pick<ValkeyCommandFailed, "command" | "detail">> = []
  const ifGranted: IfGranted = (command, ...words) =>
    Effect.catchIf(
      send(address, command, ...words),
      ({ isRefusal }) => isRefusal,
      ({ detail }) => Effect.sync(() => void refused.push({ command, detail }))
    )
  const denied = () => refused.filter(({ detail }) => detail.startsWith("NOPERM")).map(({ command }) => command)
  return { denied, ifGranted, refused }
}

/** `settings` is the answer of `CONFIG GET`. With `isThorough`, it asks for the users and for all other settings. */
export const askSetup = Effect.fnUntraced(function* (
  ifGranted: IfGranted,
  info: string,
  settings: unknown,
  isThorough: boolean
) {
  const users = isThorough && (yield* askUsers(ifGranted, settings))
  const config = isThorough && settings !== undefined ? yield* ifGranted("CONFIG GET", "*") : undefined
  return {
    settings: settings === undefined ? undefined : readHealthSettings(settings),
    ...users,
    ...(config !== undefined && { config: readAllSettings(config) }),
    modules: [...readEquipment(info).modules.keys()]
  }
})

export const askRefusals = (ifGranted: IfGranted, info: string, isThorough: boolean) =>
  Effect.map(isThorough && hasRefused(info) ? ifGranted("ACL LOG", "128") : Effect.undefined, (log) =>
    log === undefined ? {} : { refusals: readRefusals(log) }
  )

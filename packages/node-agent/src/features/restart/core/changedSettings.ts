/** The settings that differ since a node's restart, as when `CONFIG SET` made them and no file has them. */
import type { EngineReading } from "@coterie/election"

import type { RestartRequest } from "./RestartRequest.ts"

export interface ChangedSetting {
  readonly sentence: string
  readonly endangersData: boolean
}

/** A setting that only one of two versions has is no change. */
export const changedSettings = (
  { stoppedMembers = [] }: RestartRequest,
  { members }: EngineReading
): ReadonlyArray<ChangedSetting> =>
  stoppedMembers.flatMap(({ name, protection: was = {}, runId, settings: before = {} }) => {
    const { protection = {}, settings = {} } = members.find((now) => now.name === name && now.runId !== runId) ?? {}
    return Object.entries(before)
      .filter(([setting, value]) => (settings[setting] ?? value) !== value)
      .toSorted(([one], [other]) => (one < other ? -1 : 1))
      .map(([setting, value]) => ({
        sentence: `${setting} on ${name} was "${value}", and is "${settings[setting]}" since its restart`,
        endangersData: (protection[setting] ?? 0) < (was[setting] ?? 0)
      }))
  })

/** Why the restart must stop. */
export const unsafeSettings = (request: RestartRequest, reading: EngineReading): ReadonlyArray<string> => {
  const unsafe = changedSettings(request, reading).filter(({ endangersData }) => endangersData)
  return unsafe.length === 0 || request.acceptsUnsafeSettings === true
    ? []
    : [
        ...unsafe.map(({ sentence }) => `${sentence}, which endangers data`),
        "restore the old value there, and put it into every node's configuration file; if the change is intended, add --accept-unsafe-settings"
      ]
}

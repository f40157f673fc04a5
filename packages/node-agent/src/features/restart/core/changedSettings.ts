/** The settings that differ since a node's restart, as when `CONFIG SET` made them and no file has them. */
import type { EngineReading } from "@coterie/election"

import type { RequiredSetting } from "../../drain/intents/Turn.ts"
import type { RestartRequest } from "./RestartRequest.ts"

export interface ChangedSetting {
  readonly before: RequiredSetting
  readonly sentence: string
  readonly endangersData: boolean
}

const sentenceOf = ({ node, setting, value }: RequiredSetting, now: string): string =>
  `${setting} on ${node} was "${value}", and is "${now}" since its restart`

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
        before: { node: name, setting, value },
        sentence: sentenceOf({ node: name, setting, value }, settings[setting] ?? value),
        endangersData: (protection[setting] ?? 0) < (was[setting] ?? 0)
      }))
  })

/** What must be restored before another node restarts. A node that cannot be read has not restored anything. */
export const missingSettings = (request: RestartRequest, reading: EngineReading): ReadonlyArray<RequiredSetting> => {
  if (request.acceptsUnsafeSettings === true) return []
  const lost = changedSettings(request, reading).flatMap(({ before, endangersData }) => (endangersData ? [before] : []))
  const required = new Map([...(request.requiredSettings ?? []), ...lost].map((one) => [formatRequired(one), one]))
  return [...required.values()].filter((one) => valueIn(reading, one) !== one.value)
}

const valueIn = ({ members }: EngineReading, { node, setting }: RequiredSetting): string | undefined =>
  members.find(({ name }) => name === node)?.settings?.[setting]

/** Why the restart must stop. */
export const unsafeSettings = (request: RestartRequest, reading: EngineReading): ReadonlyArray<string> => {
  const missing = missingSettings(request, reading)
  return missing.length === 0
    ? []
    : [
        ...missing.map((one) => {
          const now = valueIn(reading, one)
          return now === undefined
            ? `${one.setting} on ${one.node} must be "${one.value}", and cannot be read`
            : `${sentenceOf(one, now)}, which endangers data`
        }),
        "restore the old value there, and put it into every node's configuration file; if the change is intended, add --accept-unsafe-settings"
      ]
}

/** Why no turn may begin. The nodes that lack a setting may restart alone, to read a corrected file. */
export const unrestoredSettings = (request: RestartRequest, reading: EngineReading): ReadonlyArray<string> => {
  const lacking = new Set(missingSettings(request, reading).map(({ node }) => node))
  return request.left.every((name) => lacking.has(name)) ? [] : unsafeSettings(request, reading)
}

/** As `--require-setting` takes it. */
export const formatRequired = ({ node, setting, value }: RequiredSetting): string => `${node}/${setting}=${value}`

/** Undefined unless the text is `NODE/SETTING=VALUE`. */
export const parseRequired = (text: string): RequiredSetting | undefined => {
  const [, node, setting = "", value = ""] = /^([^=]+)\/([^/=]+)=(.*)$/.exec(text) ?? []
  return node === undefined ? undefined : { node, setting, value }
}

/** Servers whose own settings give up durability. */
import { isTemporaryPath } from "@coterie/election/internal/core/temporaryPath"
import { type Detection, rule } from "@coterie/election/rules"

import type { NatsFacts } from "../facts.ts"
import { namesOf } from "../words.ts"

const configsOf = ({ system }: NatsFacts) =>
  (system?.jetStream ?? [])
    .flatMap(({ data: { config, disabled }, server: { name } }) =>
      config === undefined || disabled === true ? [] : [{ name, ...config }]
    )
    .toSorted((one, other) => (one.name < other.name ? -1 : 1))

/** Where a server without a `store_dir` keeps its streams. */
const defaultStore = "/tmp/nats/jetstream"

const temporaryData = rule({
  code: "nats.temporaryData",
  level: "problem",
  detect: (facts: NatsFacts) => {
    const exposed = configsOf(facts).filter(
      ({ store_dir: directory = "" }) => directory === defaultStore || (facts.isThorough && isTemporaryPath(directory))
    )
    const isDefault = exposed.some(({ store_dir }) => store_dir === defaultStore)
    const level: Detection["level"] = isDefault ? "problem" : "note"
    const members = exposed.map(({ name }) => name)
    return members.length === 0 ? [] : [{ members, level, directory: isDefault ? defaultStore : exposed[0]?.store_dir }]
  },
  summary: ({ directory, members }) =>
    `a reboot may delete the streams on ${namesOf(members)}, which are in a temporary directory such as ${directory}`,
  remedy: "unless this is a test, stop one server at a time, move its data to a lasting directory, and set store_dir",
  page: {
    meaning:
      "A server keeps its streams below `/tmp`, `/run` or `/dev/shm`. A reboot may delete that directory, and a power cut at all hosts would then lose all data. It is a problem for the default, `/tmp/nats/jetstream`. For a directory that you have chosen, `check` gives a note.",
    seen: "`JSZ` shows the directory, which needs the system account. Coterie judges by the path alone, so mute the finding if a lasting volume is mounted there.",
    remedy: "Stop one server at a time, move its data to a lasting directory, and set `store_dir`."
  }
})

/** The default of `sync_interval`, in ns. */
const usualSyncInterval = 120e9

const rareSyncs = rule({
  code: "nats.rareSyncs",
  level: "note",
  detect: (facts: NatsFacts) => {
    const members = configsOf(facts)
      .filter(({ sync_always, sync_interval = 0 }) => sync_always !== true && sync_interval > usualSyncInterval)
      .map(({ name }) => name)
    return members.length === 0 ? [] : [{ members }]
  },
  summary: ({ members }) =>
    `sync_interval is above 2 minutes on ${namesOf(members)}, and a power cut can lose the messages of that time`,
  remedy: "lower sync_interval, or set it to always",
  page: {
    meaning:
      "A server syncs its files less often than by default. NATS acknowledges a message before it syncs it, so even the default can lose two minutes of messages if a majority of the replicas loses power.",
    seen: "`JSZ` shows the interval, which needs the system account.",
    remedy: "Lower `sync_interval`. With `always`, the server syncs each message first, which is much slower."
  }
})

export const durabilityRules = [temporaryData, rareSyncs]

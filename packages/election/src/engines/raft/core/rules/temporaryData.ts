/** A data directory that a reboot may delete. */
import { listed } from "../../../diagnosis/core/names.ts"
import { type Rule, rule } from "../../../diagnosis/core/rule.ts"
import { isTemporaryPath } from "../../../diagnosis/core/temporaryPath.ts"

/** `directoriesIn` gives each member's directories, as far as `check` has read them. */
export const temporaryData = <Facts>(
  engine: string,
  seen: string,
  directoriesIn: (facts: Facts) => ReadonlyArray<{ readonly name: string; readonly directory: string | undefined }>
): Rule<Facts> =>
  rule({
    code: `${engine}.temporaryData`,
    level: "note",
    detect: (facts: Facts) => {
      const exposed = directoriesIn(facts).filter(({ directory = "" }) => isTemporaryPath(directory))
      const sorted = exposed.toSorted((one, other) => (one.name < other.name ? -1 : 1))
      return sorted
        .slice(0, 1)
        .map(({ directory }) => ({ members: [...new Set(sorted.map(({ name }) => name))], directory }))
    },
    summary: ({ directory, members }) =>
      `a reboot may delete the data of ${listed(members)}, which is in a temporary directory such as ${directory}`,
    remedy: "unless this is a test, stop one node at a time, and move its data to a lasting directory",
    page: {
      meaning:
        "A node keeps its data below `/tmp`, `/run` or `/dev/shm`. A reboot may delete that directory, and a power cut at all hosts would then lose all data.",
      seen: `${seen} Coterie judges by the path alone, so mute the finding if a lasting volume is mounted there.`,
      remedy: "Stop one node at a time, move its data to a lasting directory, and start it with the new path."
    }
  })

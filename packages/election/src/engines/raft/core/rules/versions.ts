/** Members that run different versions. */
import { differences } from "../../../diagnosis/core/differences.ts"
import { listed } from "../../../diagnosis/core/names.ts"
import { type Rule, rule } from "../../../diagnosis/core/rule.ts"
import type { NodeState } from "../../RaftSurvey.ts"
import type { ClusterView } from "../view/ClusterView.ts"

/** A rolling upgrade should not take longer. */
const upgradeMillisMax = 24 * 3_600_000

const patterns = { major: /\d+/, minor: /\d+\.\d+/ }

/** The rule of the engine with this prefix, whose members should share their `series` version. */
export const mixedVersions = (engine: string, series: keyof typeof patterns): Rule<ClusterView<NodeState>> =>
  rule({
    code: `${engine}.mixedVersions`,
    level: "problem",
    lasts: upgradeMillisMax,
    detect: ({ running }: ClusterView<NodeState>) =>
      differences(running.map(({ last, name }) => ({ name, settings: { version: last.version } }))).map(
        ({ sides }) => ({
          members: [],
          level: new Set(sides.map(({ value }) => patterns[series].exec(value)?.[0])).size === 1 ? "note" : "problem",
          sides
        })
      ),
    summary: ({ sides }) =>
      `the members run different versions (${sides.map(({ members, value }) => `${value} on ${listed(members)}`).join(", ")})`,
    remedy: "finish the upgrade",
    page: {
      meaning: `The members run different versions, as during a rolling upgrade. It is a note, and becomes a problem after 24 hours if their ${series} versions differ.`,
      seen: "Each member's status has its version.",
      remedy: "Finish the upgrade."
    }
  })

/** What the built-in host reports about its own node. */
import { rule } from "@coterie/election/rules"

export interface HostFacts {
  readonly node: string
  /** Why the record in a replica's directory cannot be read. */
  readonly unreadable: ReadonlyArray<string>
}

const unreadableRecord = rule({
  code: "replicas.unreadableRecord",
  level: "problem",
  detect: ({ node, unreadable }: HostFacts) =>
    unreadable.length === 0 ? [] : [{ members: [node], unreadable }],
  summary: ({ unreadable }) => `the host ignores a replica's directory: ${unreadable.join("; ")}`,
  remedy:
    "restore the file, or end the replica's process and move its directory away; then restart the agent",
  page: {
    meaning: "The built-in host neither starts, stops nor deletes this replica.",
    seen: "When the agent started, `replica.json` in the replica's directory was missing or damaged.",
    remedy:
      "Restore the file, or end the replica's process and move its directory away. Then restart the agent."
  }
})

export const hostRules = [unreadableRecord]

/**
 * `npm run trial:rqlite [-- --scenario NAME ...] [--all] [--quick] [--json] [--before 15] [--after 60]`: agents beside
 * real rqlite servers over a WAN; needs root and ip netns.
 */
import { rqliteEngine } from "./placement/raftEngines.ts"
import { trialCommand } from "./placement/trialCommand.ts"

await trialCommand(rqliteEngine)

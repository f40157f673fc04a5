/**
 * `npm run trial:etcd [-- --scenario NAME ...] [--all] [--quick] [--json] [--before 15] [--after 60]`: agents beside
 * real etcd servers over a WAN; needs root and ip netns.
 */
import { etcdEngine } from "./placement/raftEngines.ts"
import { trialCommand } from "./placement/trialCommand.ts"

await trialCommand(etcdEngine)

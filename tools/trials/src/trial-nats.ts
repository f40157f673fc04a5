/**
 * `npm run trial:nats [-- --scenario NAME ...] [--all] [--quick] [--json] [--before 15] [--after 60]`: agents beside
 * real NATS servers over a WAN; needs root and ip netns.
 */
import { natsEngine } from "./placement/natsEngine.ts"
import { trialCommand } from "./placement/trialCommand.ts"

await trialCommand(natsEngine)

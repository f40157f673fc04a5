/** The keys of `shards`. */
import { Switch, withDefault } from "../../config/configValues.ts"
import type { ConfigWith } from "../../config/runtimeConfig.ts"

export const shardsSections = {
  shards: {
    readiness: withDefault(
      Switch,
      false,
      "Make `/health/ready` also wait until every kind of shards in this process is ready, so that a broken release stops its rollout. An agent that has no kind of shards is then never ready."
    )
  }
}

export type ShardsConfig = ConfigWith<typeof shardsSections>

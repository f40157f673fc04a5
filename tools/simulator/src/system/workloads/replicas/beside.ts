import type { Surroundings } from "../../entries/platform.ts"
import type { Process } from "../../world/Process.ts"
import { localEngine } from "./localEngine.ts"
import { localHost } from "./localHost.ts"
import { misbehaving } from "./misbehaving.ts"
import type { Platform } from "./Platform.ts"

/** What an agent finds on its machine. */
export const beside = (platform: Platform, process: Process): Surroundings => ({
  host: misbehaving(localHost(platform, process), process, platform.settings.badShare),
  engine: localEngine(platform, process),
  ...platform.watch(process)
})

/** The program `coterie agent`, which answers each message of its parent with its cost since the last one. */
import { startCostMeter } from "../costMeter.ts"

const read = startCostMeter()
process.on("message", () => process.send?.(read()))
process.on("disconnect", () => process.exit())
await import(new URL("../../../../../packages/node-agent/src/bin.ts", import.meta.url).href)

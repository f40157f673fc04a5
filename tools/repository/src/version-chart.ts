/** Gives the chart the version of the agent that it deploys. */
import { writeFileSync } from "node:fs"

import { readPackage } from "./release/Packages.ts"
import { read, root } from "./Sources.ts"

const chart = "deploy/helm/coterie/Chart.yaml"
const { version } = readPackage("node-agent")

writeFileSync(root + chart, read(chart).replaceAll(/^(version|appVersion): .*$/gm, `$1: ${version}`))

/** The part of `npm run lint` that needs the whole graph of imports. */
import { importFaults } from "./importRules.ts"
import { read, repositoryFiles } from "./Sources.ts"

const modules = repositoryFiles().filter((path) => /\.tsx?$/.test(path))
const faults = importFaults(new Map(modules.map((path) => [path, read(path)])))
for (const fault of faults) console.error(fault)
process.exitCode = faults.length === 0 ? 0 : 1

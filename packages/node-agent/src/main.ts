/** The `coterie` program. */
import { commandLine } from "./cli/commandLine.ts"
import { runMain } from "./cli/process/runMain.ts"
import { devCommand } from "./dev/command.ts"
import { builtInFeatures } from "./features/builtIn.ts"

/** Its command line: the built-in features, and the demo. */
export const coterie = commandLine([{ name: "dev", commands: [devCommand] }, ...builtInFeatures])

/** Runs the command line and ends the process. */
export const main = (): void => runMain(coterie)

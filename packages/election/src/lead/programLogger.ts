/** Only the old import path in `old-paths.json` leads here. */
export { checkLogger, layerLogger, type LoggerOption, type ProgramLogger } from "@coterie/membership/programLogger"

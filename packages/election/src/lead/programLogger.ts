/** Other packages import these names from this path. */
export {
  checkLogger,
  layerLogger,
  type LoggerOption,
  type ProgramLogger
} from "@coterie/membership/programLogger"

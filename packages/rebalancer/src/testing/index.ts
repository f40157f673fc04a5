export { controlStoreContract } from "./controlStoreContract.ts"
export { decisionsContract } from "./decisionsContract.ts"
export {
  dispatchState,
  makeDispatcherContract,
  migrationDispatcherContract
} from "./migrationDispatcherContract.ts"
export { layerRecordingDispatcher } from "./recordingDispatcher.ts"
export { plannerContract } from "./plannerContract.ts"
export { shardDirectoryContract } from "./shardDirectoryContract.ts"
export { shardsContract, ShardsWorld } from "./shardsContract.ts"

-- The health of a Consortium, Agency, Group, Node or Bridge in Argo CD. All have kstatus conditions: Ready, Reconciling, Stalled.
local health = { status = "Progressing", message = "not looked at by the operator yet" }
local status = obj.status
if status == nil or status.conditions == nil then
  return health
end

local generation = obj.metadata.generation
local conditions = {}
for _, condition in ipairs(status.conditions) do
  conditions[condition.type] = condition
end

-- What is said of an older manifest says nothing of this one.
local function is_old(observed)
  return generation ~= nil and observed ~= nil and observed < generation
end
local function holds(name)
  local condition = conditions[name]
  return condition ~= nil and condition.status == "True" and not is_old(condition.observedGeneration)
end
local function message_of(name, otherwise)
  local condition = conditions[name]
  if condition ~= nil and condition.message ~= nil and condition.message ~= "" then
    return condition.message
  end
  return otherwise
end

-- Faults that a person should hear of, although the operator goes on trying.
local faults = {
  ContainerCrashes = true, Fenced = true, Forked = true, Halted = true, ImageCannotBePulled = true, ConsensusStalled = true, StoreRefused = true,
  RestoreFailed = true,
}
local function has_fault()
  local reason = conditions["Reconciling"].reason
  -- A group that is starting has had no quorum yet, and its risk is unknown.
  return faults[reason] or (reason == "NoQuorum" and holds("QuorumAtRisk"))
end

-- An object whose backups fail stays Ready, and says so in a condition such as LedgersBackedUp.
local failed_backup = nil
for _, condition in ipairs(status.conditions) do
  if condition.status == "False" and (condition.reason == "BackupFailed" or condition.reason == "BackupOverdue") then
    failed_backup = condition.type
  end
end

if is_old(status.observedGeneration) then
  health.message = "the operator has not seen the newest manifest yet"
elseif holds("Stalled") then
  health.status = "Degraded"
  health.message = message_of("Stalled", "the manifest must change")
elseif holds("Reconciling") and has_fault() then
  health.status = "Degraded"
  health.message = message_of("Reconciling", "it does not work")
elseif conditions["KeysBackedUp"] ~= nil and conditions["KeysBackedUp"].status == "False" then
  health.status = "Degraded"
  health.message = message_of("KeysBackedUp", "its keys are not backed up")
elseif holds("CrashLoop") then
  health.status = "Degraded"
  health.message = message_of("CrashLoop", "its container keeps crashing")
elseif holds("RestartPending") and status.blockedBy == "UpgradeStopped" then
  health.status = "Degraded"
  health.message = message_of("RestartPending", "the upgrade has stopped")
elseif holds("Reconciling") then
  health.message = message_of("Reconciling", "the operator is at work")
elseif holds("Suspended") then
  health.status = "Suspended"
  health.message = message_of("Suspended", "suspended")
elseif conditions["Suspended"] ~= nil then
  health.message = message_of("RestartPending", message_of("Suspended", "it is being suspended"))
elseif holds("RestartPending") and status.blockedBy == "NewImageProvenFirst" then
  health.message = message_of("RestartPending", "a new image runs on a canary")
elseif failed_backup ~= nil then
  health.status = "Degraded"
  health.message = message_of(failed_backup, "it is not backed up")
elseif holds("Ready") then
  health.status = "Healthy"
  health.message = message_of("Ready", "ready")
  -- Its own part is done; the chain or other agencies are not there yet.
  local sync = conditions["InSync"]
  if sync ~= nil and sync.status == "False" and sync.message ~= nil and sync.message ~= "" then
    health.message = health.message .. "; waits for others: " .. sync.message
  end
else
  health.message = message_of("Ready", "not ready yet")
end
return health

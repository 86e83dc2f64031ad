# SPDX-License-Identifier: Apache-2.0
# Copies an application's files to a directory that only its account, SYSTEM and the Administrators can use
# (docs/operations/windows.md). `ringkeep app add shop --windows DIR` prints these lines. Run them as an administrator.
$dir = 'C:\ProgramData\shop'
$from = 'shop'  # the files from Linux, in a place that only you can read
$account = [Security.Principal.WindowsIdentity]::GetCurrent().Name  # or 'NT SERVICE\NAME'
& {
  $ErrorActionPreference = 'Stop'
  $id = [Security.Principal.SecurityIdentifier]
  $sid = ([Security.Principal.NTAccount]$account).Translate($id).Value
  if (-not (Test-Path -LiteralPath $dir)) {
    New-Item -ItemType Directory $dir
    icacls $dir /inheritance:r /grant:r "*${sid}:(OI)(CI)F" '*S-1-5-18:(OI)(CI)F' '*S-1-5-32-544:(OI)(CI)F'
    if ($LASTEXITCODE -or (Get-ChildItem -Force -LiteralPath $dir)) { throw "Cannot protect $dir; delete it" }
    icacls $dir /setowner "*$sid"
    if ($LASTEXITCODE) { throw "Cannot set the owner of $dir; delete it" }
  }
  $acl = Get-Acl -LiteralPath $dir
  if ($acl.GetOwner($id).Value -ne $sid) { throw "$dir does not belong to $account" }
  foreach ($who in $acl.GetAccessRules($true, $true, $id).IdentityReference.Value) {
    if ($who -notin $sid, 'S-1-5-18', 'S-1-5-32-544') { throw "$who can use $dir; see icacls" }
  }
  Get-ChildItem -LiteralPath $from | Copy-Item -Destination $dir -Recurse -Force
}

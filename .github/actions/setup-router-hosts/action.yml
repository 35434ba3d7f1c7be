name: Set up router-hosts
description: Installs a release of router-hosts, after its signature and checksum were verified
inputs:
  version:
    description: The version, such as 0.11.0
    required: true
runs:
  using: composite
  steps:
    - shell: sh
      run: '"$GITHUB_ACTION_PATH/install.sh"'
      env:
        VERSION: ${{ inputs.version }}
        # The repository of this action; empty if a workflow uses the action of its own repository.
        RELEASES: ${{ github.server_url }}/${{ github.action_repository || github.repository }}/releases/download

#!/bin/sh
# Builds weir for arm64 on an amd64 machine, as root, in a Debian of its own, which the first run makes:
#   packaging/arm64.sh               the packages, and the binary for an image
#   packaging/arm64.sh TEST...       tests, such as storage_test or tests/cluster/publishing/ids_test.py, which qemu then runs
#   packaging/arm64.sh --root        nothing: only makes that Debian
#   packaging/arm64.sh --wanted      prints what is installed there, as apt's dependencies
# $WEIR_ARM64_ROOT: the folder of that Debian, with 2 GB.
set -eu
cd "$(dirname "$0")/.."
build=build/arm64
# That of the image.
export WEIR_DEBIAN_VERSION=12
root=$(realpath -m "${WEIR_ARM64_ROOT:-build/arm64-debian}")

# What builds weir, and what packs and runs it: libraries for arm64, and programs for this machine.
wanted() {
  awk '/^\[/ {on = ($0 == "[build]"); next}
    !on || !NF || /^#/ {next}
    $1 ~ /-dev$/ {printf "%s, ", $1; next}
    {sub(/^g\+\+$/, "g++-aarch64-linux-gnu", $1); printf "%s:native, ", $1}' .ci/packages.txt
  echo "qemu-user-static:native"
}

make_root() {
  [ ! -e "$root/complete" ] || return 0
  .ci/install machines
  packaging/debian_root.sh "$root"
  cp /etc/resolv.conf "$root/etc"
  chroot "$root" dpkg --add-architecture arm64
  chroot "$root" apt-get update -qq
  DEBIAN_FRONTEND=noninteractive chroot "$root" \
    apt-get satisfy -y -qq --no-install-recommends --host-architecture arm64 "$(wanted)" >/dev/null
  touch "$root/complete"
}

# Runs a script in that Debian, at the same place.
run() {
  mkdir -p "$root$PWD"
  # shellcheck disable=SC2016  # the inner shell replaces them
  QEMU=$root packaging/emulated.sh sh -euc '
    for folder in /dev /proc "$PWD"; do mount --rbind "$folder" "$QEMU$folder"; done
    exec chroot "$QEMU" env --chdir="$PWD" PATH="$PWD/build/toolchain/bin:$PATH" sh -euc "$0"' "$1"
}

case ${1:-} in
  --wanted) wanted; exit ;;
  --root) make_root; exit ;;
esac
make_root
.ci/toolchain aarch64
run 'cmake --preset arm64 >/dev/null'
if [ $# -eq 0 ]; then
  run "cmake --build $build --target weir weir_texts weir_client_archive weir_standalone
    rm -rf $build/packages
    DEB_HOST_ARCH=arm64 cpack --config $build/CPackConfig.cmake -B $build/packages
    rm -r $build/packages/_CPack_Packages
    install -D --strip --strip-program=aarch64-linux-gnu-strip $build/weir $build/image/src/build/release/weir"
fi
for test in "$@"; do
  case $test in
    *.py) run "cmake --build $build --target weir
      WEIR_BINARY=$build/weir WEIR_TIME_FACTOR=10 PYTHONDONTWRITEBYTECODE=1 python3 $test" ;;
    *) run "cmake --build $build --target $test; cd tests/${test%_test}; $PWD/$build/$test --gtest_brief=1" ;;
  esac
done

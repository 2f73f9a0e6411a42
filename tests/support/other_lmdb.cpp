// A library that tests preload into weir. It plays an LMDB that cannot open the files of 0.9.
extern "C" {

const char* mdb_version(int* major, int* minor, int* patch) {
  *major = 1;
  *minor = 0;
  *patch = 0;
  return "LMDB 1.0.0";
}

int mdb_env_open(void* /*env*/, const char* /*path*/, unsigned /*flags*/, unsigned /*mode*/) {
  constexpr int kInvalid = -30793;
  return kInvalid;
}
}

# Writes the files of the console into a table for routes/console.cpp: cmake -DOUT=FILE -DFILES=a.html;b.js -P embed.cmake
# An ETag is the digest of its file, so a browser loads again only what has changed.
set(table "")
foreach(name IN LISTS FILES)
  file(READ ${CMAKE_CURRENT_LIST_DIR}/${name} text)
  file(SHA256 ${CMAKE_CURRENT_LIST_DIR}/${name} digest)
  if(name MATCHES "[.]js$")
    # Comments at the start of a line are a fifth of the code, and browsers have no use for them.
    string(REGEX REPLACE "\n */[*][*]([^*]|[*]+[^*/])*[*]+/" "\n" text "${text}")
    string(REGEX REPLACE "\n *//[^\n]*" "\n" text "${text}")
  endif()
  string(SUBSTRING ${digest} 0 16 tag)
  string(APPEND table "{\"${name}\", \"\\\"${tag}\\\"\", R\"~file~(${text})~file~\"},\n")
endforeach()
file(WRITE ${OUT} "${table}")

// Lets s3_client_test.py and s3_contract_test.py call the broker's S3 client:
//
//     s3_driver URL CREDENTIALS_FILE REGION CA [NAME=VALUE...]
//
// NAME is `proxy` or one of AWS's variables. Its own environment does not count.
// Each line of input is a call, `NUMBER OPERATION ARGUMENT...` with tabs in between, and runs on a thread of its own.
// Its result is a line `NUMBER ok|bad_object|bucket_down|no_bucket FIELD...`. Objects are passed in files.
#include <fstream>
#include <future>
#include <iostream>
#include <list>
#include <map>
#include <mutex>
#include <sstream>
#include <string>
#include <vector>

#include "broker/s3/s3_client.hpp"

namespace {

using weir::storage::ObjectStore;
using Words = std::vector<std::string>;

template <class T, class Show>
std::string result_line(const std::expected<T, weir::storage::Error>& result, Show show) {
  if (!result) {
    if (result.error().outage == weir::storage::Outage::no_bucket) { return "no_bucket\t" + result.error().text; }
    const bool is_bad_object = result.error().code == weir::storage::Errc::bad_object;
    return (is_bad_object ? "bad_object\t" : "bucket_down\t") + result.error().text;
  }
  if constexpr (std::is_void_v<T>) {
    return "ok";
  } else {
    return "ok\t" + show(*result);
  }
}

std::string page_text(const weir::storage::ObjectPage& page) {
  std::string text = page.has_more ? "more" : "end";
  for (const auto& object : page.objects) { text += '\t' + object.key + '\t' + std::to_string(object.bytes); }
  return text;
}

std::string perform(ObjectStore& store, const Words& words) {
  const std::string& operation = words.at(1);
  if (operation == "put") {
    std::ostringstream bytes;
    bytes << std::ifstream(words.at(3), std::ios::binary).rdbuf();
    return result_line(store.put(words.at(2), bytes.view()), nullptr);
  }
  if (operation == "get") {
    return result_line(store.get(words.at(2), std::stoull(words.at(3)), std::stoull(words.at(4))),
                       [&words](const std::string& bytes) {
                         std::ofstream(words.at(5), std::ios::binary) << bytes;
                         return words.at(5);
                       });
  }
  if (operation == "size") {
    return result_line(store.size_of(words.at(2)), [](std::uint64_t bytes) { return std::to_string(bytes); });
  }
  if (operation == "remove") { return result_line(store.remove(words.at(2)), nullptr); }
  if (operation == "copy") { return result_line(store.copy(words.at(2), words.at(3)), nullptr); }
  if (operation == "list") { return result_line(store.list(words.at(2), words.at(3)), page_text); }
  if (operation != "close") { return "unknown operation"; }
  store.close();
  return "ok";
}

Words words_of(const std::string& line) {
  Words words;
  std::istringstream in(line + '\t');
  for (std::string word; std::getline(in, word, '\t');) { words.push_back(word); }
  return words;
}

}  // namespace

int main(int argc, char** argv) {
  const Words given(argv, argv + argc);
  std::map<std::string, std::string> named;
  for (std::size_t i = 5; i < given.size(); ++i) {
    named[given[i].substr(0, given[i].find('='))] = given[i].substr(given[i].find('=') + 1);
  }
  const auto store = weir::broker::open_bucket({.url = given.at(1),
                                                .region = given.at(3),
                                                .ca_file = given.at(4),
                                                .credentials_file = given.at(2),
                                                .allow_http = true,
                                                .proxy = named["proxy"]},
                                               [&named](const std::string& name) { return named[name]; });
  if (!store) {
    std::cerr << store.error() << '\n';
    return 2;
  }
  std::cin.tie(nullptr);
  std::mutex output;
  std::list<std::future<void>> calls;
  for (std::string line; std::getline(std::cin, line);) {
    calls.remove_if(
        [](const auto& call) { return call.wait_for(std::chrono::seconds(0)) == std::future_status::ready; });
    calls.push_back(std::async(std::launch::async, [&store, &output, words = words_of(line)] {
      const std::string result = perform(**store, words);
      const std::scoped_lock lock(output);
      std::cout << words.at(0) << '\t' << result << '\n' << std::flush;
    }));
  }
  (*store)->close();
}

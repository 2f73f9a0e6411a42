#include "broker/s3/documents.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <string_view>

namespace weir::broker::s3 {
namespace {

constexpr std::string_view kListXml = R"(<?xml version="1.0" encoding="UTF-8"?>
<ListBucketResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/">
  <Prefix/>
  <NextContinuationToken>1ue/Gc+=</NextContinuationToken>
  <IsTruncated>true</IsTruncated>
  <Contents><Key> a&amp;b&#34;&#xFC;&lt; </Key><ETag>&quot;1&quot;</ETag><Size>5000000000</Size></Contents>
  <Contents><Size>0</Size><Key>c</Key><Owner><ID>1</ID></Owner></Contents>
</ListBucketResult>)";

TEST(S3Documents, AListKeepsTheTextOfItsKeys) {
  const ListDocument list = parse_list(kListXml).value();
  EXPECT_THAT(list.objects,
              ::testing::ElementsAre(storage::ObjectInfo{" a&b\"ü< ", 5'000'000'000}, storage::ObjectInfo{"c", 0}));
  EXPECT_TRUE(list.is_truncated);
  EXPECT_EQ(list.next_token, "1ue/Gc+=");
}

TEST(S3Documents, AKeyMayConsistOfBlanks) {
  const auto list = parse_list("<ListBucketResult><Contents><Key> </Key><Size>1</Size></Contents></ListBucketResult>");
  EXPECT_THAT(list.value().objects, ::testing::ElementsAre(storage::ObjectInfo{" ", 1}));
}

TEST(S3Documents, NoPartOfAListIsAList) {
  for (std::size_t size = 0; size < kListXml.size(); ++size) {
    EXPECT_FALSE(parse_list(kListXml.substr(0, size))) << size;
  }
}

TEST(S3Documents, OtherDocumentsAreNoEmptyList) {
  EXPECT_FALSE(parse_list("<ListAllMyBucketsResult></ListAllMyBucketsResult>"));
  EXPECT_FALSE(parse_list("<!DOCTYPE html><html><body>Welcome<br></body></html>"));
  EXPECT_FALSE(parse_list("<ListBucketResult><Contents><Key>a</Key></Contents></ListBucketResult>"));
}

TEST(S3Documents, BlanksMayPrecedeTheResultOfASlowCopy) {
  EXPECT_TRUE(is_copy_result("<?xml version=\"1.0\"?>\n \n \n<CopyObjectResult><ETag/></CopyObjectResult>"));
  EXPECT_EQ(parse_error("\n \n<?xml version=\"1.0\"?><Error><Code>SlowDown</Code></Error>").value().code, "SlowDown");
}

TEST(S3Documents, DeepNestingDoesNotOverflowTheStack) {
  for (const char* level : {"<a>", "<a b='/>'>", "<a><!--</a>-->", "<a><?x > </a> ?>", "<a b='></a>'>"}) {
    std::string xml = "<Error>";
    while (xml.size() < std::size_t{4} << 20U) { xml += level; }
    EXPECT_FALSE(parse_error(xml)) << level;
  }
}

}  // namespace
}  // namespace weir::broker::s3

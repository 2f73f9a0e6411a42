// The one list of the replicated tables, in the order of the saved state. It makes the members of Tables, and drives
// saving, restoring and the digest (table_list.cpp), so no table can be left out of any of them.
//
//     WEIR_TABLE(class, member, section)   a table, and how it is saved
//     WEIR_SECTION(section)                a part of an earlier table that a later version has added
//
// A new table comes last, as table<&Tables::member>(first version that has it, tag). The tag marks it in the digest,
// and must be one that neither another table nor an outcome has (digest.cpp).
WEIR_TABLE(Topics, topics, kTopicsSection)
WEIR_TABLE(Groups, groups, table<&Tables::groups>(3, 6))
WEIR_TABLE(KnownIds, ids, kForeverIdsSection)
WEIR_TABLE(LevelRaises, levels, kLevelsSection)
WEIR_TABLE(Tokens, tokens, table<&Tables::tokens>(kVersionWithTokens, 9))
WEIR_SECTION(kDeliveriesSection)
WEIR_TABLE(LeasedIds, leased_ids, table<&Tables::leased_ids>(kVersionWithDeliveries, 10))
WEIR_TABLE(Senders, senders, table<&Tables::senders>(kVersionWithDeliveries, 11))
WEIR_TABLE(Schedule, schedule, kScheduleSection)
WEIR_TABLE(KafkaState, kafka, table<&Tables::kafka>(kVersionWithPacks, 15))
WEIR_SECTION(kPackedClaimsSection)
WEIR_TABLE(PackTable, packs, kPacksSection)
WEIR_SECTION(kBuiltSection)
WEIR_SECTION(kRulesSection)
WEIR_TABLE(UploadBound, upload_bound, kUploadBoundSection)
WEIR_SECTION(kLossDatesSection)
WEIR_TABLE(KeyDeletes, key_deletes, table<&Tables::key_deletes>(kVersionOfLevel6, 28))
WEIR_TABLE(KeyTimers, key_timers, table<&Tables::key_timers>(kVersionOfLevel6, 29))
WEIR_TABLE(TransactionalIds, transactional_ids, table<&Tables::transactional_ids>(kVersionOfLevel6, 30))
WEIR_TABLE(TransactionPartitions, transaction_partitions, table<&Tables::transaction_partitions>(kVersionOfLevel6, 31))
WEIR_TABLE(StagedOffsets, staged_offsets, table<&Tables::staged_offsets>(kVersionOfLevel6, 32))
WEIR_TABLE(StagedBatches, staged_batches, table<&Tables::staged_batches>(kVersionOfLevel6, 33))
WEIR_TABLE(Revocations, revocations, table<&Tables::revocations>(kVersionOfLevel7, 34))

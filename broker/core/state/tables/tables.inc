// The one list of the replicated tables, in the order of the saved state. It makes the members of Tables, and drives
// saving, restoring and the digest (table_list.cpp) and the end of a topic (topic_lifecycle.cpp), so no table can be
// left out of any of them.
//
//     WEIR_TABLE(class, member, section, lifecycle)   a table, how it is saved, and what it does when a topic ends
//     WEIR_SECTION(section)                           a part of an earlier table that a later version has added
//
// A new table comes last, as table<&Tables::member>(first version that has it, tag). The tag marks it in the digest,
// and must be one that neither another table nor an outcome has (digest.cpp).
WEIR_TABLE(Topics, topics, kTopicsSection, kTopicsLifecycle)
WEIR_TABLE(Groups, groups, table<&Tables::groups>(kVersionOfFirstLevel, 6), kGroupsLifecycle)
WEIR_TABLE(KnownIds, ids, kForeverIdsSection, kIdsLifecycle)
WEIR_TABLE(LevelRaises, levels, kLevelsSection, kUnaffected)
WEIR_TABLE(Tokens, tokens, table<&Tables::tokens>(kVersionWithTokens, 9), kUnaffected)
WEIR_SECTION(kDeliveriesSection)
WEIR_TABLE(LeasedIds, leased_ids, table<&Tables::leased_ids>(kVersionWithDeliveries, 10), kLeasesLifecycle)
WEIR_TABLE(Senders, senders, table<&Tables::senders>(kVersionWithDeliveries, 11), kSendersLifecycle)
WEIR_TABLE(Schedule, schedule, kScheduleSection, kScheduleLifecycle)
WEIR_TABLE(KafkaState, kafka, table<&Tables::kafka>(kVersionWithPacks, 15), kKafkaLifecycle)
WEIR_SECTION(kPackedClaimsSection)
WEIR_TABLE(PackTable, packs, kPacksSection, kUnaffected)
WEIR_SECTION(kBuiltSection)
WEIR_SECTION(kRulesSection)
WEIR_TABLE(UploadBound, upload_bound, kUploadBoundSection, kUnaffected)
WEIR_SECTION(kLossDatesSection)
WEIR_TABLE(KeyDeletes, key_deletes, table<&Tables::key_deletes>(kVersionOfLevel6, 28), kKeyDeletesLifecycle)
WEIR_TABLE(KeyTimers, key_timers, table<&Tables::key_timers>(kVersionOfLevel6, 29), kTimersLifecycle)
WEIR_TABLE(TransactionalIds, transactional_ids, table<&Tables::transactional_ids>(kVersionOfLevel6, 30), kUnaffected)
WEIR_TABLE(TransactionPartitions, transaction_partitions, table<&Tables::transaction_partitions>(kVersionOfLevel6, 31),
           kUnaffected)
WEIR_TABLE(StagedOffsets, staged_offsets, table<&Tables::staged_offsets>(kVersionOfLevel6, 32), kUnaffected)
WEIR_TABLE(StagedBatches, staged_batches, table<&Tables::staged_batches>(kVersionOfLevel6, 33), kStagedLifecycle)
WEIR_TABLE(Revocations, revocations, table<&Tables::revocations>(kVersionOfLevel7, 34), kUnaffected)
WEIR_TABLE(StagedIds, staged_ids, table<&Tables::staged_ids>(kVersionOfLevel7, 35), kUnaffected)
WEIR_TABLE(DeletedKeys, deleted_keys, table<&Tables::deleted_keys>(kVersionOfLevel7, 36), kDeletedKeysLifecycle)
WEIR_TABLE(HeaderSizes, header_sizes, table<&Tables::header_sizes>(kVersionOfLevel7, 37), kHeaderSizesLifecycle)
WEIR_TABLE(ErasedKeys, erased_keys, table<&Tables::erased_keys>(kVersionOfLevel7, 38), kErasedKeysLifecycle)
WEIR_TABLE(LeapTable, leaps, table<&Tables::leaps>(kVersionOfLevel8, 39), kUnaffected)
WEIR_TABLE(RemovedEvents, removed_events, table<&Tables::removed_events>(kVersionOfLevel8, 40), kRemovedEventsLifecycle)
WEIR_TABLE(RetainedDelays, retained_delays, table<&Tables::retained_delays>(kVersionOfLevel8, 42),
           kRetainedDelaysLifecycle)
WEIR_TABLE(LastHoles, last_holes, table<&Tables::last_holes>(kVersionOfLevel9, 60), kLastHolesLifecycle)
WEIR_SECTION(kAgedSection)
WEIR_TABLE(ReplacedIds, replaced_ids, table<&Tables::replaced_ids>(kVersionOfLevel9, 51), kReplacedIdsLifecycle)
WEIR_TABLE(Retractions, retractions, table<&Tables::retractions>(kVersionOfLevel9, 70), kRetractionsLifecycle)
WEIR_TABLE(DroppedRetractions, dropped_retractions, table<&Tables::dropped_retractions>(kVersionOfLevel9, 71),
           kUnaffected)
WEIR_TABLE(LetterTopics, letter_topics, table<&Tables::letter_topics>(kVersionOfLevel9, 61), kLetterTopicsLifecycle)
WEIR_SECTION(kWholeUsageSection)
WEIR_TABLE(ForgottenParents, forgotten_parents, table<&Tables::forgotten_parents>(kVersionOfLevel10, 80),
           kForgottenParentsLifecycle)

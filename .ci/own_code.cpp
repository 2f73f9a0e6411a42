// A plug-in for clang-tidy that keeps its checks out of the declarations in system headers. It never reports anything
// there, but matching them takes four fifths of its time. .ci/lint builds and loads it.
#include <clang-tidy/ClangTidyCheck.h>
#include <clang-tidy/ClangTidyModule.h>
#include <clang-tidy/ClangTidyModuleRegistry.h>

#include <vector>

namespace {

namespace matchers = clang::ast_matchers;
namespace tidy = clang::tidy;

/// The translation unit is matched first, and its children are listed right after that. From the next match on the
/// scope is whole again, because checks that ask for a node's parents need all of them.
class OwnCodeOnly : public tidy::ClangTidyCheck {
 public:
  using ClangTidyCheck::ClangTidyCheck;

  void registerMatchers(matchers::MatchFinder* finder) override { finder->addMatcher(matchers::decl(), this); }

  void check(const matchers::MatchFinder::MatchResult& result) override {
    clang::ASTContext& context = *result.Context;
    if (++matches_ == 1) { context.setTraversalScope(own_declarations(context)); }
    if (matches_ == 2) { context.setTraversalScope({context.getTranslationUnitDecl()}); }
  }

 private:
  static std::vector<clang::Decl*> own_declarations(const clang::ASTContext& context) {
    const clang::SourceManager& sources = context.getSourceManager();
    std::vector<clang::Decl*> own;
    for (clang::Decl* declaration : context.getTranslationUnitDecl()->decls()) {
      const clang::SourceLocation place = declaration->getLocation();
      if (place.isInvalid() || !sources.isInSystemHeader(sources.getExpansionLoc(place))) {
        own.push_back(declaration);
      }
    }
    return own;
  }

  unsigned long matches_ = 0;
};

class Module : public tidy::ClangTidyModule {
 public:
  void addCheckFactories(tidy::ClangTidyCheckFactories& factories) override {
    factories.registerCheck<OwnCodeOnly>("weir-own-code-only");
  }
};

const tidy::ClangTidyModuleRegistry::Add<Module> kRegistered("weir", "Leaves system headers out.");

}  // namespace

[assembly: Xunit.AssemblyTrait("Category", "compatibility")]

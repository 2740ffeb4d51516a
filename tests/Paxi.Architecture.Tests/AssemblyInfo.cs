[assembly: Xunit.AssemblyTrait("Category", "architecture")]

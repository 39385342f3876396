# Compiles the C# files of the current directory to Buy.dll. `dotnet build` would need NuGet, so this script calls the
# compiler itself, with the defaults of a console project and NSwag's copy of Newtonsoft.Json.
major=$(dotnet --version | cut -d. -f1)
cp "node_modules/nswag/bin/binaries/Net${major}0/Newtonsoft.Json.dll" .
references=(Newtonsoft.Json.dll "$DOTNET_ROOT"/packs/Microsoft.NETCore.App.Ref/*/ref/*/*.dll)

printf 'global using %s;\n' System System.Linq System.Net.Http >Usings.cs
dotnet "$DOTNET_ROOT"/sdk/*/Roslyn/bincore/csc.dll -nologo -nullable -out:Buy.dll "${references[@]/#/-reference:}" ./*.cs

printf '{"runtimeOptions":{"framework":{"name":"Microsoft.NETCore.App","version":"%s.0.0"}}}' "$major" >Buy.runtimeconfig.json
